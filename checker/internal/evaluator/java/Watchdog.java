package tlc2.tool.impl;

import java.io.PrintStream;
import java.lang.management.*;

/**
 * Ends the process if a formula takes far more CPU time than its cost explains. That happens within
 * a single operator on a huge set, where TLC evaluates no expression, and so cannot be interrupted.
 */
final class Watchdog extends Thread {
    private static final long PERIOD_MILLIS = 50;

    /** A formula may take these nanoseconds in a request, and for each evaluation and unit of cost. */
    private static final long PER_REQUEST = 2_000_000_000, PER_EVALUATION = 200_000, PER_COST = 10_000;

    /** The time that one formula has left in one request. */
    static final class Account {
        private final int formula;
        private volatile long granted = PER_REQUEST; // Only the evaluating thread writes it.
        private long used; // Only the watchdog uses it.

        Account(int formula) {
            this.formula = formula;
        }
    }

    private final long watched = Thread.currentThread().threadId();
    private final Interpreter tlc;
    private final PrintStream out;
    private volatile Account current;

    /** Watches the calling thread. The last line to out names the formula. */
    Watchdog(Interpreter tlc, PrintStream out) {
        this.tlc = tlc;
        this.out = out;
        setDaemon(true);
    }

    /** Charges the time until {@link #end} to the account. */
    void begin(Account account) {
        current = account;
    }

    void end() {
        if (current != null) {
            current.granted += PER_EVALUATION + PER_COST * tlc.cost;
            current = null;
        }
    }

    /** Samples the time, because reading it around each evaluation would slow down cheap formulas. */
    @Override
    public void run() {
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        for (long before = threads.getThreadCpuTime(watched), now; ; before = now) {
            try {
                sleep(PERIOD_MILLIS);
            } catch (InterruptedException e) {
                return;
            }
            now = threads.getThreadCpuTime(watched);
            Account account = current;
            if (account == null) {
                continue;
            }
            account.used += now - before;
            if (account.used > account.granted + PER_COST * tlc.cost) {
                out.println("stuck " + account.formula);
                Runtime.getRuntime().halt(1);
            }
        }
    }
}
