package tlc2.tool.impl;

import java.util.*;
import java.util.function.*;
import java.util.stream.Collectors;
import tla2sany.semantic.*;
import tlc2.tool.*;
import tlc2.util.Context;
import tlc2.value.impl.*;

/**
 * Says why a formula is false, by following its evaluation. Each expression passes the witnesses and
 * the values that it has read to its parent. A parent that one operand decides, such as a false \A or
 * a true \/, keeps only those of that operand.
 */
final class Explanation implements ToolGlobals {
    private static final int MAX_READS = 1000, MAX_LINES = 24, MAX_WIDTH = 200;

    /** The operands of these modules' operators, such as + and Len, explain more than the results. */
    private static final Set<String> STANDARD =
            Set.of("Naturals", "Integers", "Sequences", "FiniteSets", "Bags", "TLC");

    /** The values that are worth a line. Others are Booleans, or lazy and perhaps infinite. */
    private static final List<Class<?>> SHOWN = List.of(IntValue.class, StringValue.class, SetEnumValue.class,
            IntervalValue.class, RecordValue.class, TupleValue.class, FcnRcdValue.class);

    /** A helper or a part of a variable, such as acceptor[1].first, with its value in any state. */
    private static final class Read {
        final String name, selectors;
        final Function<TLCState, Value> value;

        Read(String name, String selectors, Function<TLCState, Value> value) {
            this.name = name;
            this.selectors = selectors;
            this.value = value;
        }

        Read select(String selector, Value key) {
            return new Read(name, selectors + selector, value.andThen(v -> ((Applicable) v).select(key)));
        }

        boolean differs(TLCState before, TLCState after) {
            Value old = in(before), now = in(after);
            try {
                return old == null || now == null ? old != now : !old.equals(now);
            } catch (RuntimeException e) { // TLC refuses to compare values of different types.
                return true;
            }
        }

        /** Returns null if the state lacks this part. */
        Value in(TLCState state) {
            try {
                return value.apply(state);
            } catch (RuntimeException e) {
                return null;
            }
        }
    }

    /** The evaluation of one expression. */
    private static final class Frame {
        int opcode;
        Context context;
        Value value;
        Read range; // the set that a quantifier ranges over, or null
        Read self; // what the expression itself stands for, or null
        Frame last; // the last operand that was evaluated; it is not yet merged
        final Set<String> witnesses = new LinkedHashSet<>();
        final Map<String, Read> reads = new LinkedHashMap<>();

        void merge(Frame operand) {
            witnesses.addAll(operand.witnesses);
            if (reads.size() < MAX_READS) {
                reads.putAll(operand.reads);
                if (operand.self != null) {
                    reads.put(operand.self.name + operand.self.selectors, operand.self);
                }
            }
        }

        void add(Frame operand) {
            if (last == null && (opcode == OPCODE_fa || opcode == OPCODE_rs || opcode == OPCODE_domain)) {
                self = operand.self; // Only a part of the first operand is read.
                operand.self = null;
            } else if (last != null && opcode == OPCODE_sa) {
                return; // In [A]_vars, the subscript explains nothing.
            } else if (last == null) {
                range = operand.self;
            } else {
                merge(last);
            }
            last = operand;
        }
    }

    private final Interpreter tlc;
    private final TLCState before, after;
    private Frame current = new Frame();

    Explanation(Interpreter tlc, TLCState before, TLCState after) {
        this.tlc = tlc;
        this.before = before;
        this.after = after;
    }

    /** Returns a line with the witnesses, and a line for each value. Changed values come first. */
    List<String> lines(ExprNode formula, boolean isStep) {
        tlc.explanation = this;
        tlc.evaluate(formula, isStep ? before : after, after, 0);
        tlc.explanation = null;
        Frame root = current;
        root.merge(root.last);
        String witnesses = String.join(", ", root.witnesses);
        List<String> lines = new ArrayList<>(), unchanged = new ArrayList<>();
        if (!witnesses.isEmpty()) {
            lines.addAll(witnesses.length() < MAX_WIDTH / 2 ? List.of(witnesses) : root.witnesses);
        }
        root.reads.forEach((label, read) -> {
            if (root.reads.keySet().stream().anyMatch(k -> k.startsWith(label + ".") || k.startsWith(label + "["))) {
                return; // As in scout[n] # None, the whole says less than the part that is shown.
            }
            Value old = read.in(before), now = read.in(after);
            if (!read.differs(before, after)) {
                unchanged.add(label + " = " + text(now));
            } else if (old instanceof Reducible && now instanceof Reducible && now.toString().length() > MAX_WIDTH) {
                difference(now, old).forEach(element -> lines.add(label + " gains " + text(element)));
                difference(old, now).forEach(element -> lines.add(label + " loses " + text(element)));
                unchanged.add(label + " now has " + now.size() + " elements");
            } else if (isStep) {
                lines.add(label + " = " + text(old));
                lines.add(read.name + "'" + read.selectors + " = " + text(now));
            } else {
                lines.add(label + " = " + text(now) + "   (before this event: " + text(old) + ")");
            }
        });
        lines.addAll(unchanged);
        if (lines.size() > MAX_LINES) {
            lines.subList(MAX_LINES, lines.size()).clear();
            lines.add("and more values");
        }
        return lines;
    }

    private static List<Value> difference(Value set, Value other) {
        return ((Enumerable) ((Reducible) set).diff(other)).elements().all();
    }

    static String text(Value value) {
        String text = value == null ? "undefined" : value.toString();
        boolean isCollection = value instanceof Reducible || value instanceof TupleValue
                || value instanceof FcnRcdValue;
        return text.length() <= MAX_WIDTH ? text
                : text.substring(0, MAX_WIDTH) + " ..." + (isCollection ? " (" + value.size() + " elements)" : "");
    }

    /** Evaluates the expression e, and tells its parent why e has its value. */
    Value follow(SemanticNode e, Context context, Supplier<Value> evaluation) {
        OpApplNode application = e instanceof OpApplNode ? (OpApplNode) e : null;
        Frame parent = current, frame = new Frame();
        frame.context = context;
        if (application != null) {
            frame.opcode = BuiltInOPs.getOpCode(application.getOperator().getName());
            Object bound = context.lookup(application.getOperator());
            if (bound instanceof LazyValue) {
                // This turns off the cache, so that each use of a LET or a parameter shows its reads.
                ((LazyValue) bound).setValue(UndefValue.ValUndef);
            }
        }
        current = frame;
        frame.value = evaluation.get();
        if (application != null) {
            tlc.explanation = null; // The rules may evaluate a helper in another state.
            interpret(application, frame);
            tlc.explanation = this;
        }
        current = parent;
        if (frame.last != null) {
            if (frame.self == null && frame.value == frame.last.value) { // e is another name for its operand
                frame.self = frame.last.self;
                frame.last.self = null;
            }
            frame.merge(frame.last);
        }
        parent.add(frame);
        return frame.value;
    }

    /** Applies the rule for the operator of e to the frame. */
    private void interpret(OpApplNode e, Frame frame) {
        SymbolNode operator = e.getOperator();
        int op = frame.opcode;
        boolean isTrue = frame.value instanceof BoolValue && ((BoolValue) frame.value).val;
        if (isTrue ? op == OPCODE_be || op == OPCODE_dl || op == OPCODE_lor
                : op == OPCODE_bf || op == OPCODE_cl || op == OPCODE_land) {
            frame.reads.clear();
            frame.witnesses.clear();
            if (op == OPCODE_be || op == OPCODE_bf) { // TLC has stopped at the first witness.
                if (frame.range != null && frame.range.selectors.isEmpty() && frame.range.differs(before, after)) {
                    frame.reads.put(frame.range.name, frame.range); // The witness may be new in the set.
                }
                Arrays.stream(e.getBdedQuantSymbolLists()).flatMap(Arrays::stream).forEach(name ->
                        frame.witnesses.add(name.getName() + " = " + text((Value) frame.last.context.lookup(name))));
            }
        } else if (e.getBdedQuantSymbolLists() != null && frame.last != null) { // No element is special.
            frame.witnesses.clear();
            frame.last.witnesses.clear();
        } else if (frame.self != null && op == OPCODE_domain) {
            frame.self = new Read("DOMAIN " + frame.self.name, frame.self.selectors,
                    frame.self.value.andThen(v -> ((Applicable) v).getDomain()));
        } else if (frame.self != null && op == OPCODE_rs) {
            util.UniqueString field = ((StringNode) e.getArgs()[1]).getRep();
            frame.self = frame.self.select("." + field, new StringValue(field));
        } else if (frame.self != null) {
            frame.self = frame.self.select("[" + frame.last.value + "]", frame.last.value);
        } else if (operator.getKind() == ASTConstants.VariableDeclKind && frame.last == null) {
            frame.self = new Read(operator.getName().toString(), "", state -> (Value) state.lookup(operator.getName()));
        } else if (isHelper(e, frame)) {
            String arguments = Arrays.stream(e.getArgs()).map(a -> Label.of(a, frame.context))
                    .collect(Collectors.joining(", "));
            if (!arguments.contains("'")) { // With a primed argument, the helper has no value in one state.
                frame.self = new Read(operator.getName() + (arguments.isEmpty() ? "" : "(" + arguments + ")"), "",
                        state -> (Value) tlc.eval(e, frame.context, state));
                frame.last = null;
            }
        }
    }

    /** Reports whether e is a definition that computes a value from a state, like Now(n). */
    private static boolean isHelper(OpApplNode e, Frame frame) {
        ModuleNode module = Interpreter.moduleOf(e);
        if (module == null || STANDARD.contains(module.getName().toString()) || frame.last == null) {
            return false;
        }
        Read body = frame.last.self;
        boolean isPartOfVariable = body != null && !body.selectors.isEmpty();
        return e.getLevel() == LevelConstants.VariableLevel && !isPartOfVariable
                && SHOWN.stream().anyMatch(type -> type.isInstance(frame.value));
    }
}
