package tlc2.tool.impl;

import java.io.PrintStream;
import java.util.List;
import tla2sany.semantic.ExprNode;
import tlc2.tool.Action;
import tlc2.tool.TLCState;
import tlc2.util.Context;
import tlc2.value.impl.*;
import util.UniqueString;

/**
 * Prints why the last step of a counterexample violates a property of its model. The arguments are
 * the module, which defines LastBefore and LastAfter, and the names that the property may have.
 */
public final class Witness {
    private Witness() {}

    public static void main(String[] args) {
        PrintStream out = System.out;
        System.setOut(System.err); // A formula may call Print.
        util.ToolIO.out = System.err;
        Interpreter tlc = new Interpreter(args[0]);
        List<String> wanted = List.of(args).subList(1, args.length);
        TLCState before = state(tlc, "LastBefore"), after = state(tlc, "LastAfter");

        for (boolean isStep : List.of(false, true)) {
            String[] names = isStep ? tlc.getImpliedActNames() : tlc.getInvNames();
            Action[] formulas = isStep ? tlc.getImpliedActions() : tlc.getInvariants();
            for (int i = 0; i < names.length; i++) { // TLC splits a conjunction into formulas of one name.
                if (wanted.contains(names[i]) && formulas[i].con == Context.Empty
                        && formulas[i].pred instanceof ExprNode formula
                        && !((BoolValue) tlc.evaluate(formula, isStep ? before : after, after, 0)).val) {
                    new Explanation(tlc, before, after).lines(formula, isStep).forEach(out::println);
                    return;
                }
            }
        }
    }

    /** Returns the state that a record describes. */
    private static TLCState state(Interpreter tlc, String name) {
        Applicable record = (Applicable) tlc.evaluate(name);
        TLCState state = TLCState.Empty.createEmpty();
        for (var declaration : tlc.getRootModule().getVariableDecls()) {
            UniqueString variable = declaration.getName();
            Value value = record.select(new StringValue(variable));
            value.deepNormalize();
            state.bind(variable, value);
        }
        return state;
    }
}
