/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import javax.inject.Inject;
import javax.inject.Named;
import javax.inject.Singleton;
import org.apache.maven.execution.BuildFailure;
import org.apache.maven.execution.MavenSession;
import org.apache.maven.lifecycle.LifecycleExecutionException;
import org.apache.maven.lifecycle.internal.ProjectBuildList;
import org.apache.maven.lifecycle.internal.ReactorBuildStatus;
import org.apache.maven.lifecycle.internal.ReactorContext;
import org.apache.maven.lifecycle.internal.TaskSegment;
import org.apache.maven.lifecycle.internal.builder.Builder;
import org.apache.maven.plugin.MojoExecution;
import org.apache.maven.plugin.MojoExecutionRunner;
import org.apache.maven.plugin.MojosExecutionStrategy;
import org.apache.maven.project.MavenProject;
import org.eclipse.sisu.Priority;

/**
 * The Maven extension of {@code ./check}, which runs the tests of a module while its dependents are being built and
 * tested. Maven 3 starts a module only after the tests of its dependencies have passed. The server's modules form a
 * chain, and many tests wait for elections, so much CPU time would stay unused.
 *
 * <p>If the property {@code nightjar.changed} has a comma-separated list of module directories, only those modules and
 * their dependents are tested.
 */
@Named("pipelined")
@Singleton
@Priority(1)
public final class PipelinedBuilder implements Builder, MojosExecutionStrategy {
    private static final int MODULES_UNDER_TEST = 3;

    private final ExecutorService tests = Executors.newFixedThreadPool(MODULES_UNDER_TEST);
    private final Builder modules;

    /** The newest tests run first, because the modules that are built last have the tests that wait the longest. */
    private final Deque<Runnable> waiting = new ConcurrentLinkedDeque<>();

    @Inject
    PipelinedBuilder(@Named("multithreaded") Builder modules) {
        this.modules = modules;
    }

    @Override
    public void build(
            MavenSession session,
            ReactorContext context,
            ProjectBuildList projects,
            List<TaskSegment> tasks,
            ReactorBuildStatus status)
            throws ExecutionException, InterruptedException {
        try (tests) { // waits for the tests
            modules.build(session, context, projects, tasks, status);
        }
    }

    /** Runs all goals of a module except for its tests, and then queues the tests. */
    @Override
    public void execute(List<MojoExecution> goals, MavenSession session, MojoExecutionRunner runner)
            throws LifecycleExecutionException {
        for (MojoExecution goal : goals) {
            if (!isTest(goal)) {
                runner.run(goal);
            }
        }
        MavenProject module = session.getCurrentProject();
        for (MojoExecution goal : goals) {
            if (isTest(goal) && isAffected(module, session)) {
                waiting.push(() -> test(module, goal, session, runner));
                tests.execute(() -> waiting.pop().run());
            }
        }
    }

    private static void test(MavenProject module, MojoExecution goal, MavenSession session, MojoExecutionRunner runner) {
        session.setCurrentProject(module); // thread-local
        try {
            runner.run(goal);
        } catch (LifecycleExecutionException | RuntimeException | Error e) {
            session.getResult().addException(e).addBuildSummary(new BuildFailure(module, 0, e));
        }
    }

    private static boolean isTest(MojoExecution goal) {
        return goal.getArtifactId().equals("maven-surefire-plugin");
    }

    private static boolean isAffected(MavenProject module, MavenSession session) {
        String changed = session.getUserProperties().getProperty("nightjar.changed");
        List<MavenProject> dependencies = session.getProjectDependencyGraph().getUpstreamProjects(module, true);
        return changed == null
                || Stream.concat(Stream.of(module), dependencies.stream())
                        .map(project -> project.getBasedir().toPath())
                        .anyMatch(directory -> Stream.of(changed.split(",")).anyMatch(directory::endsWith));
    }
}
