package tlc2.tool.impl;

import com.sun.management.OperatingSystemMXBean;
import java.io.*;
import java.lang.management.ManagementFactory;
import java.util.*;
import tla2sany.semantic.ExprNode;
import tlc2.tool.TLCState;
import tlc2.value.impl.BoolValue;

/**
 * Evaluates the action constraints of a model on the runs in its standard input, until that ends.
 * The arguments are the module, the variables, and the fields of each kind of record. The requests
 * and their responses are described in evaluator.go.
 */
public final class Evaluator {
    /** At the beginning of a run, a formula has the allowance of this many events in advance. */
    private static final long ADVANCE = 200;

    private static Watchdog watchdog;

    // One formula's part of the request.
    private final ExprNode formula;
    private final Watchdog.Account account;
    private final boolean isStep, explain;
    private final int from, to, allowance, maxCost;

    // Its part of the response.
    private int seq, held, skipped;
    private boolean failed, abandoned;
    private long cost;
    private List<String> lines = List.of();

    /** The variables on which the last value depended, and those that may differ since. */
    private long read = -1, stale;

    /** The last event that changed variables, and those variables. A span begins with a new state. */
    private int changedAt;
    private long lastChange;

    private Evaluator(int number, ExprNode formula, DataInputStream in) throws IOException {
        this.formula = formula;
        account = new Watchdog.Account(number);
        isStep = in.readInt() == 1;
        explain = in.readInt() == 1;
        from = in.readInt();
        to = in.readInt();
        allowance = in.readInt();
        maxCost = in.readInt();
        held = Math.max(from - 1, 0);
    }

    public static void main(String[] args) throws IOException {
        PrintStream out = System.out;
        System.setOut(System.err); // A formula may call Print.
        util.ToolIO.out = System.err;
        Interpreter tlc = new Interpreter(args[0]);
        watchdog = new Watchdog(tlc, out);
        watchdog.start();
        Decoder decoder = new Decoder(args[1], List.of(args).subList(2, args.length));
        OperatingSystemMXBean system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
        DataInputStream in = new DataInputStream(System.in);
        while (in.read() >= 0) {
            List<Evaluator> all = new ArrayList<>();
            for (ExprNode formula : tlc.getActionConstraints()) {
                all.add(new Evaluator(all.size(), formula, in));
            }
            decoder.begin(in.readNBytes(in.readInt()), tlc);
            List<Evaluator> open = new ArrayList<>(all);
            for (int event = 1; !open.isEmpty(); event++) {
                long changed = decoder.step();
                for (int i = open.size() - 1; i >= 0; i--) {
                    if (!open.get(i).follow(event, changed, decoder, tlc)) {
                        open.remove(i);
                    }
                }
            }
            StringJoiner response = new StringJoiner("\n", "", "\n" + system.getProcessCpuTime());
            all.forEach(e -> response.add(e.seq + " " + e.failed + " " + e.held + " " + e.skipped + " " + e.abandoned
                    + " " + e.cost + "\t" + String.join("\t", e.lines)));
            out.println(response);
        }
    }

    /** Evaluates the formula after an event if necessary, and reports whether to go on. */
    private boolean follow(int event, long changed, Decoder run, Interpreter tlc) {
        if (event < from || event > to) {
            return event < to;
        }
        if (changed != 0 || event == from && !isStep) {
            lastChange = changed == 0 ? -1 : changed;
            stale |= lastChange;
            changedAt = event;
        }
        if (changedAt <= held || (stale & read) == 0) {
            held = event;
        } else if (event < to && cost > (ADVANCE + event - from) * allowance) {
            skipped++;
        } else if (holds(isStep ? run.before : run.state, run.state, tlc)) {
            // The next step begins where this step ends, so the variables that changed differ too.
            stale = isStep ? lastChange : 0;
            held = event;
        } else if (abandoned) { // Later states are larger still, so the formula leaves this run.
            skipped += to - event + 1;
            return false;
        } else {
            seq = changedAt;
            if (explain && !failed) {
                lines = new Explanation(tlc, changed == 0 ? run.state : run.before, run.state).lines(formula, isStep);
            }
        }
        return seq == 0 && event < to;
    }

    /** Reports whether the formula is TRUE. If it fails instead, the replay describes the error. */
    private boolean holds(TLCState before, TLCState after, Interpreter tlc) {
        watchdog.begin(maxCost == 0 ? null : account);
        try {
            return ((BoolValue) tlc.evaluate(formula, before, after, maxCost)).val;
        } catch (RuntimeException | StackOverflowError e) {
            abandoned = tlc.abandoned; // TLC may have wrapped the exception in one of its own.
            failed = !abandoned;
            return false;
        } finally {
            watchdog.end();
            read = tlc.read;
            cost += tlc.cost;
        }
    }
}
