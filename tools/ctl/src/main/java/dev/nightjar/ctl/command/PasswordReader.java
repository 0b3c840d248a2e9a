/*
 * Copyright The Nightjar Authors.
 * Licensed under the Apache License, Version 2.0; see the LICENSE file at the root of this project.
 */
package dev.nightjar.ctl.command;

import dev.nightjar.base.UserInput;
import dev.nightjar.cli.Platform;
import dev.nightjar.clientcore.Credentials.Password;
import dev.nightjar.ctl.connection.CtlException;
import dev.nightjar.ctl.connection.ExitCode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Reads passwords from the terminal or standard input. Reads are unbuffered because the command may consume the
 * remaining input.
 */
public final class PasswordReader {

    static final int MAX_PASSWORD_BYTES = UserInput.MAX_SECRET_BYTES;

    private final Console console;
    private final PrintStream prompts;

    /** Creates a reader that, without a terminal, prompts on standard output, as etcdctl does. */
    public PasswordReader(Console console) {
        this(console, console.out());
    }

    PasswordReader(Console console, PrintStream prompts) {
        this.console = console;
        this.prompts = prompts;
    }

    /** Prompts for a password. If it is typed, it has no echo, and the prompt goes to the terminal. */
    String prompt(String prompt) {
        try (PrintStream terminal = console.hideInput().get()) {
            PrintStream target = terminal == null ? prompts : terminal;
            target.print(prompt);
            target.flush();
            String line = readLine(terminal != null);
            target.print("\n");
            return line;
        }
    }

    /**
     * Combines the values of a user flag, {@code NAME[:PASSWORD]}, and a password flag. Prompts if neither has a
     * password.
     *
     * @return null if there is no user or, as in etcdctl, if the name or the password is empty
     */
    public @Nullable Password credentials(@Nullable String user, @Nullable String password, String prompt) {
        if (user == null || user.isEmpty()) {
            return null;
        }
        int colon = user.indexOf(':');
        Password credentials;
        if (password != null) {
            credentials = new Password(user, password);
        } else if (colon < 0) {
            credentials = new Password(user, prompt(prompt));
        } else {
            credentials = new Password(user.substring(0, colon), user.substring(colon + 1));
        }
        return credentials.user().isEmpty() || credentials.password().isEmpty() ? null : credentials;
    }

    /**
     * Prompts for a new password and its confirmation.
     *
     * @throws CtlException if the password is empty or the entries differ
     */
    public String promptForNew(String user) {
        String password = requireNotEmpty(prompt("Password of " + user + ": "));
        if (!password.equals(prompt("Type password of " + user + " again for confirmation: "))) {
            throw CtlException.badArguments("given passwords are different");
        }
        return password;
    }

    /**
     * Reads a new password without a prompt or an echo: the next line, without the white space around it.
     *
     * @throws CtlException if the password is empty
     */
    public String readNew() {
        try (PrintStream terminal = console.hideInput().get()) {
            return requireNotEmpty(readLine(terminal != null).strip());
        }
    }

    private static String requireNotEmpty(String password) {
        if (password.isEmpty()) {
            throw CtlException.badArguments("empty password");
        }
        return password;
    }

    private String readLine(boolean typed) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try {
            for (int b = console.in().read();
                    b >= 0 && b != '\n';
                    b = console.in().read()) {
                if (bytes.size() == MAX_PASSWORD_BYTES) {
                    throw new CtlException(
                            ExitCode.INVALID_INPUT, "a password is longer than " + MAX_PASSWORD_BYTES + " bytes");
                }
                bytes.write(b);
            }
            // The console of Windows sends text in its code page.
            String line = typed && Platform.isWindows()
                    ? bytes.toString(Charset.forName(System.getProperty("stdin.encoding"), StandardCharsets.UTF_8))
                    : UserInput.text(bytes.toByteArray());
            return line.endsWith("\r") ? line.substring(0, line.length() - 1) : line;
        } catch (UserInput.InvalidException e) {
            throw new CtlException(ExitCode.INVALID_INPUT, "the password is " + e.getMessage(), e);
        } catch (IOException e) {
            throw new CtlException(ExitCode.IO, "cannot read the password: " + e.getMessage(), e);
        }
    }
}
