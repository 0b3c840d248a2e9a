import java.io.File;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Runs {@link Alone} in a class loader of its own, as a servlet container would, and waits until that is collected. */
public class Undeployed {
    public static void main(String[] args) throws Exception {
        // Netty leaves thread-locals on the threads that call it. A container replaces its threads for that reason.
        var deployment = new FutureTask<>(() -> deploy(args));
        new Thread(deployment).start();
        WeakReference<ClassLoader> loader = deployment.get();
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (!loader.refersTo(null) && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
            System.gc();
        }
        System.out.println(loader.refersTo(null) ? "unloaded" : "still loaded");
    }

    private static WeakReference<ClassLoader> deploy(String[] args) throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        // Not closed, because the client's event loop loads classes while it shuts down in the background.
        var loader = new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader());
        loader.loadClass(Alone.class.getName()).getMethod("main", String[].class).invoke(null, (Object) args);
        return new WeakReference<>(loader);
    }
}
