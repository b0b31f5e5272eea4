package tlc2.tool.impl;

import java.nio.ByteBuffer;
import java.util.*;
import tlc2.tool.TLCState;
import tlc2.value.impl.*;
import util.UniqueString;

/** Reads the states of a run. The file encode.go describes the format. */
final class Decoder {
    private final UniqueString[] variables;
    private final UniqueString[][] fields; // by kind of record, in TLC's order
    private final int[][] places; // by kind: the place in fields of each field of the input
    private final Value none = ModelValue.make("None");
    private final List<Value> executed = new ArrayList<>();
    private ByteBuffer input;

    /** The current state, and the state before the last event that changed a variable. */
    TLCState state, before;

    /** Each argument is a list of names, separated by spaces. */
    Decoder(String variables, List<String> kinds) {
        this.variables = names(variables);
        fields = new UniqueString[kinds.size()][];
        places = new int[kinds.size()][];
        for (int kind = 0; kind < fields.length; kind++) {
            UniqueString[] given = names(kinds.get(kind));
            fields[kind] = given.clone();
            Arrays.sort(fields[kind], UniqueString::compareTo);
            places[kind] = Arrays.stream(given).mapToInt(Arrays.asList(fields[kind])::indexOf).toArray();
        }
    }

    private static UniqueString[] names(String list) {
        return Arrays.stream(list.split(" ")).map(UniqueString::uniqueStringOf).toArray(UniqueString[]::new);
    }

    /** Reads the constants of a run, and enters its first state. */
    void begin(byte[] run, Interpreter tlc) {
        input = ByteBuffer.wrap(run);
        executed.clear();
        tlc.setConstants(value());
        Applicable first = (Applicable) tlc.evaluate("StreamInit");
        state = before = TLCState.Empty.createEmpty();
        for (UniqueString variable : variables) {
            Value value = first.select(new StringValue(variable));
            if (!(value instanceof IntValue)) { // TLC builds functions and sets lazily.
                value = value instanceof Applicable ? value.toTuple() : value.toSetEnum();
            }
            value.deepNormalize();
            state.bind(variable, value);
        }
    }

    /** Applies the next event. Returns the variables that changed, like {@link Interpreter#read}. */
    long step() {
        long changed = 0;
        for (int operation = input.get(); operation != 'E'; operation = input.get()) {
            if (operation == 'X') {
                executed.add(value());
                continue;
            }
            UniqueString variable = variables[number()];
            Value old = (Value) state.lookup(variable);
            Value now = operation == '=' ? value() : operation == '[' ? put((TupleValue) old) : add((SetEnumValue) old);
            if (now != old) {
                if (changed == 0) {
                    before = state;
                    state = state.copy();
                }
                state.bind(variable, now);
                changed |= 1L << variable.getVarLoc();
            }
        }
        return changed;
    }

    private Value put(TupleValue nodes) {
        int index = number() - 1;
        Value[] all = nodes.elems.clone();
        all[index] = value();
        return all[index].equals(nodes.elems[index]) ? nodes : new TupleValue(all);
    }

    private Value add(SetEnumValue set) {
        Value element = value();
        Value[] old = set.elems.toArray();
        int at = -1 - Arrays.binarySearch(old, element, Value::compareTo);
        if (at < 0) {
            return set;
        }
        Value[] all = Arrays.copyOf(old, old.length + 1);
        System.arraycopy(old, at, all, at + 1, old.length - at);
        all[at] = element;
        return new SetEnumValue(all, true);
    }

    private Value value() {
        int tag = input.get(), n = number();
        switch (tag) {
            case 'i': return IntValue.gen(n);
            case 'b': return n == 1 ? BoolValue.ValTrue : BoolValue.ValFalse;
            case 'n': return none;
            case '"': return new StringValue(fields[n][0]);
            case 'x': return new TupleValue(executed.subList(0, n).toArray(new Value[0]));
            default: return composite(tag, n);
        }
    }

    private Value composite(int tag, int n) {
        Value[] values = new Value[tag == 'r' ? fields[n].length : n], keys = tag == 'f' ? new Value[n] : null;
        for (int i = 0; i < values.length; i++) {
            if (keys != null) {
                keys[i] = IntValue.gen(number());
            }
            values[tag == 'r' ? places[n][i] : i] = value();
        }
        switch (tag) {
            case 'r': return new RecordValue(fields[n], values, true);
            case '{': return new SetEnumValue(values, false).normalize();
            case '<': return new TupleValue(values);
            default: return n == 0 ? new TupleValue(values) : new FcnRcdValue(keys, values, false).normalize();
        }
    }

    /** Reads a varint. It throws an exception if the number is too large for TLC. */
    private int number() {
        long n = 0;
        for (int shift = 0, part = -1; part < 0; shift += 7) {
            part = input.get();
            n |= (part & 127L) << shift;
        }
        return Math.toIntExact(n);
    }
}
