package tlc2.tool.impl;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import tla2sany.semantic.ASTConstants;
import tla2sany.semantic.FormalParamNode;
import tla2sany.semantic.OpApplNode;
import tla2sany.semantic.SemanticNode;
import tlc2.output.EC;
import tlc2.output.MP;
import tlc2.tool.Action;
import tlc2.tool.IActionItemList;
import tlc2.tool.INextStateFunctor;
import tlc2.tool.TLCState;
import tlc2.tool.coverage.CostModel;
import tlc2.util.Context;
import tlc2.value.impl.FcnLambdaValue;
import tlc2.value.impl.FcnParams;
import tlc2.value.impl.Value;
import tlc2.value.impl.ValueExcept;
import util.FilenameToStream;
import util.UniqueString;

/**
 * Replaces TLC's class of the same name, and starts faster. To decide whether a definition is constant, TLC traverses all that it
 * uses, again at each use, which takes a second or two for a large specification. This class visits each expression once. If the
 * system property "evaluated" is set, it also prints the location of every evaluated expression at exit, for branch coverage.
 *
 * <p>This class also evaluates EXCEPT. TLC gives a lazy function, which it has not yet tabulated, a list of pending changes. It
 * ignores that list when it uses the function as a sequence or applies it in an action, and damages a list that two functions share
 * (tlaplus issues 1145 and 1302). Here no function gets such a list; see {@link #patch}. Everything else is delegated to TLC.
 */
public class FastTool extends Tool {
    /** The expressions visited for the current definition. */
    private Set<SemanticNode> seen;

    /** The IDs and locations of the evaluated expressions, if requested. */
    private static final boolean[] evaluated = Boolean.getBoolean("evaluated") ? new boolean[1 << 22] : null;
    private static final Set<String> places = ConcurrentHashMap.newKeySet();

    static {
        if (evaluated != null) {
            Runtime.getRuntime().addShutdownHook(new Thread(() -> places.forEach(System.out::println)));
        }
    }

    private static void note(SemanticNode e) {
        if (evaluated != null && e.myUID < evaluated.length && !evaluated[e.myUID]) {
            evaluated[e.myUID] = true;
            places.add("evaluated " + e.getLocation().source() + " " + e.getLocation().beginLine() + " " + e.getLocation().beginColumn());
        }
    }

    public FastTool(String module, String config) {
        super(module, config);
    }

    public FastTool(String module, String config, FilenameToStream resolver) {
        super(module, config, resolver);
    }

    public FastTool(String folder, String module, String config, FilenameToStream resolver) {
        super(folder, module, config, resolver);
    }

    /** A level is the maximum over all subexpressions, so a visited one adds nothing, except under an INSTANCE's substitution. */
    @Override
    public int getLevelBound(SemanticNode expression, Context context, int id) {
        boolean first = seen == null && context == Context.Empty;
        boolean instance = expression.getKind() == ASTConstants.SubstInKind || expression.getKind() == ASTConstants.APSubstInKind;
        if (!first && seen == null) {
            return super.getLevelBound(expression, context, id);
        }
        if (!first && !instance && !seen.add(expression)) {
            return 0;
        }
        Set<SemanticNode> before = seen;
        if (first || instance) {
            seen = Collections.newSetFromMap(new IdentityHashMap<>());
        }
        try {
            return super.getLevelBound(expression, context, id);
        } finally {
            seen = before;
        }
    }

    @Override
    public Value eval(SemanticNode e, Context c, TLCState s, TLCState t, int control, CostModel cost) {
        note(e);
        return evalImpl(e, c, s, t, control, cost);
    }

    @Override
    protected Value evalAppl(OpApplNode e, Context c, TLCState s, TLCState t, int control, CostModel cost) {
        // Keep this method short: Java inlines at most 35 bytes, and TLC calls it for nearly every expression.
        if (isExceptOrClause(e)) {
            return evalExcept(e, c, s, t, control, cost);
        }
        return evalApplImpl(e, c, s, t, control, cost);
    }

    /** A clause such as ![k] = v is a pair. TLC itself never evaluates a pair, so each one comes from {@link #patch}. */
    private static boolean isExceptOrClause(OpApplNode e) {
        UniqueString operator = e.getOperator().getName();
        return operator == OP_exc || operator == OP_pair;
    }

    private Value evalExcept(OpApplNode e, Context c, TLCState s, TLCState t, int control, CostModel cost) {
        if (e.getOperator().getName() == OP_pair) {
            return applyPatch(c, control);
        }
        SemanticNode[] operands = e.getArgs();
        Value function = eval(operands[0], c, s, t, control, cost);
        for (int i = 1; i < operands.length; i++) {
            OpApplNode clause = (OpApplNode) operands[i];
            SemanticNode[] steps = ((OpApplNode) clause.getArgs()[0]).getArgs();
            Value[] path = new Value[steps.length];
            for (int step = 0; step < path.length; step++) {
                path[step] = eval(steps[step], c, s, t, control, cost);
            }
            Value[] old = valuesAlong(path, function);
            if (old == null) { // In TLA+, such a clause changes nothing.
                MP.printWarning(EC.TLC_EXCEPT_APPLIED_TO_UNKNOWN_FIELD, new String[] {operands[0].toString()});
                continue;
            }
            Value changed = eval(clause.getArgs()[1], c.cons(EXCEPT_AT, old[path.length]), s, t, control, cost);
            for (int step = path.length - 1; step >= 0; step--) {
                changed = replace(old[step], path[step], changed, clause);
            }
            function = changed;
        }
        return function;
    }

    /** Returns the function, and then the value that each step of the path reaches. It returns null if a step leaves a domain. */
    private static Value[] valuesAlong(Value[] path, Value function) {
        Value[] values = new Value[path.length + 1];
        values[0] = function;
        for (int step = 0; step < path.length; step++) {
            values[step + 1] = values[step].select(new Value[] {path[step]});
            if (values[step + 1] == null) {
                return null;
            }
        }
        return values;
    }

    /** Returns [function EXCEPT ![key] = value]. */
    private Value replace(Value function, Value key, Value value, OpApplNode clause) {
        if (function instanceof FcnLambdaValue && !((FcnLambdaValue) function).hasRcd()) {
            return patch((FcnLambdaValue) function, key, value, clause);
        }
        return function.takeExcept(new ValueExcept(new Value[] {key}, value));
    }

    /**
     * Returns the lazy function [x \in DOMAIN function |-> IF x = key THEN value ELSE function[x]]. It must stay lazy, because the
     * function may be infinite, or undefined where nobody applies it. TLC needs an expression as the body, so the clause stands in
     * for the IF, and its context holds the three operands.
     */
    private Value patch(FcnLambdaValue function, Value key, Value value, OpApplNode clause) {
        // TLC normalizes a constant before its workers share it, but does not look into contexts.
        key.deepNormalize();
        value.deepNormalize();
        FcnParams parameters = new FcnParams(new FormalParamNode[][] {{firstParameter(function)}}, new boolean[] {false},
                new Value[] {function.getDomain()});
        Context operands = Context.Empty.cons(EXCEPT_AT, new Value[] {function, key, value});
        return new FcnLambdaValue(parameters, clause, this, operands, function.state, function.pstate, function.control);
    }

    /** Evaluates the body of a function that {@link #patch} has made. TLC has added the argument to the context. */
    private static Value applyPatch(Context c, int control) {
        Value[] operands = (Value[]) c.lookup(EXCEPT_AT);
        FcnLambdaValue function = (FcnLambdaValue) operands[0];
        Value key = operands[1], value = operands[2];
        Value argument = (Value) c.lookup(firstParameter(function));
        return key.equals(argument) ? value : function.apply(argument, control);
    }

    private static FormalParamNode firstParameter(FcnLambdaValue function) {
        return function.params.formals[0][0];
    }

    @Override
    protected Value setSource(SemanticNode e, Value value) {
        return value;
    }

    @Override
    protected TLCState getNextStates(Action a, SemanticNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            INextStateFunctor found, CostModel cost) {
        note(e);
        return getNextStatesImpl(a, e, rest, c, s, t, found, cost);
    }

    @Override
    protected TLCState getNextStatesAppl(Action a, OpApplNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            INextStateFunctor found, CostModel cost) {
        return getNextStatesApplImpl(a, e, rest, c, s, t, found, cost);
    }

    @Override
    protected TLCState processUnchanged(Action a, SemanticNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            INextStateFunctor found, CostModel cost) {
        return processUnchangedImpl(a, e, rest, c, s, t, found, cost);
    }

    @Override
    public TLCState enabled(SemanticNode e, IActionItemList rest, Context c, TLCState s, TLCState t, CostModel cost) {
        return enabledImpl(e, (ActionItemList) rest, c, s, t, cost);
    }

    @Override
    protected TLCState enabledAppl(OpApplNode e, ActionItemList rest, Context c, TLCState s, TLCState t, CostModel cost) {
        return enabledApplImpl(e, rest, c, s, t, cost);
    }

    @Override
    protected TLCState enabledUnchanged(SemanticNode e, ActionItemList rest, Context c, TLCState s, TLCState t, CostModel cost) {
        return enabledUnchangedImpl(e, rest, c, s, t, cost);
    }
}
