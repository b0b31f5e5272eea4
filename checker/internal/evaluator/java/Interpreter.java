package tlc2.tool.impl;

import java.util.*;
import tla2sany.semantic.*;
import tlc2.tool.*;
import tlc2.tool.coverage.CostModel;
import tlc2.util.Context;
import tlc2.value.impl.*;

/**
 * TLC's own evaluation of expressions. This subclass notes which variables a formula reads and what
 * the formula costs, and computes a named set such as Members only once for each evaluation.
 */
@SuppressWarnings("serial") // It is never serialized.
final class Interpreter extends Tool {
    /** The variables that the last formula read, as bits by their positions in a state. */
    long read;

    /** The last formula's cost, in expressions and elements. Unlike time, it is reproducible. */
    long cost;

    /** If not null, it is told of every expression. */
    Explanation explanation;

    /** The named sets in each of the formula's states. It is null while none may be reused. */
    private Map<TLCState, Map<SemanticNode, Value>> sets;

    private Map<SemanticNode, Boolean> named;

    Interpreter(String module) {
        super(module, module);
        named = new IdentityHashMap<>();
    }

    /** Evaluates a formula for a step. For a formula of states, both states are the same. */
    Value evaluate(ExprNode formula, TLCState from, TLCState to) {
        read = cost = 0;
        sets = new IdentityHashMap<>(2);
        sets.put(from, new IdentityHashMap<>());
        sets.put(to, new IdentityHashMap<>());
        try {
            return eval(formula, Context.Empty, from, to, EvalControl.Clear, CostModel.DO_NOT_RECORD);
        } finally {
            sets = null;
        }
    }

    Value evaluate(String name) {
        return evaluate(getRootModule().getOpDef(name).getBody(), TLCState.Empty, TLCState.Empty);
    }

    /** Gives StreamRun another value, and computes the constants again. */
    void setConstants(Value run) {
        getRootModule().getOpDef("StreamRun").setToolObject(toolId, run);
        for (OpDeclNode constant : getRootModule().getConstantDecls()) {
            String definition = config.getOverrides().get(constant.getName().toString());
            if (definition != null && constant.getArity() == 0) {
                constant.setToolObject(toolId, evaluate(definition));
            }
        }
    }

    /** Keeps TLC from computing constant definitions in advance, because each run has its own. */
    @Override
    public int getLevelBound(SemanticNode e, Context c, int id) {
        return LevelConstants.VariableLevel;
    }

    @Override
    public Value eval(SemanticNode e, Context c, TLCState s, TLCState t, int control, CostModel model) {
        cost++;
        if (explanation != null) {
            return explanation.follow(e, c, () -> evalImpl(e, c, s, t, control, model));
        }
        if (sets != null && e instanceof SubstInNode) {
            for (Subst substitution : ((SubstInNode) e).getSubsts()) {
                sets = keepsMeaning(substitution) ? sets : null;
            }
        }
        return evalImpl(e, c, s, t, control, model);
    }

    /**
     * Reports whether an INSTANCE only passes on a constant or a variable. After a WITH, or in
     * I(k) == INSTANCE M where M declares k, a named set of M may have several values in one state.
     */
    private static boolean keepsMeaning(Subst substitution) {
        return substitution.isImplicit() && substitution.getExpr() instanceof OpApplNode
                && ((OpApplNode) substitution.getExpr()).getOperator() instanceof OpDeclNode;
    }

    @Override
    protected Value evalAppl(OpApplNode e, Context c, TLCState s, TLCState t, int control, CostModel model) {
        int kind = e.getOperator().getKind();
        Map<SemanticNode, Value> known = kind == ASTConstants.UserDefinedOpKind && sets != null
                && explanation == null && isNamed(e) ? sets.get(s) : null;
        Value value = known == null ? null : known.get(e);
        if (value == null) {
            value = evalApplImpl(e, c, s, t, control, model);
        }
        if (kind == ASTConstants.VariableDeclKind) {
            int position = e.getOperator().getName().getVarLoc();
            read |= position < 0 ? 0 : 1L << position;
            cost += value instanceof SetEnumValue ? ((SetEnumValue) value).elems.size() : 0;
        } else if (known != null && value instanceof SetEnumValue) {
            known.put(e, value);
        }
        return value;
    }

    /** Reports whether e has one value in a state: a module's definition, applied to literals. */
    boolean isNamed(OpApplNode e) {
        return named.computeIfAbsent(e, key -> {
            if (e.getOperator().getKind() != ASTConstants.UserDefinedOpKind) {
                return false;
            }
            ModuleNode module = ((OpDefNode) e.getOperator()).getOriginallyDefinedInModuleNode();
            return e.getLevel() <= LevelConstants.VariableLevel && module != null
                    && module.getOpDef(e.getOperator().getName()) == e.getOperator()
                    && Arrays.stream(e.getArgs()).allMatch(a -> a instanceof StringNode || a instanceof NumeralNode);
        });
    }

    // Tool leaves the remaining methods abstract, although it has their implementations.

    @Override
    protected Value setSource(SemanticNode e, Value value) {
        return value;
    }

    @Override
    protected TLCState getNextStates(Action a, SemanticNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            INextStateFunctor found, CostModel model) {
        return getNextStatesImpl(a, e, rest, c, s, t, found, model);
    }

    @Override
    protected TLCState getNextStatesAppl(Action a, OpApplNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            INextStateFunctor found, CostModel model) {
        return getNextStatesApplImpl(a, e, rest, c, s, t, found, model);
    }

    @Override
    protected TLCState processUnchanged(Action a, SemanticNode e, ActionItemList rest, Context c, TLCState s,
            TLCState t, INextStateFunctor found, CostModel model) {
        return processUnchangedImpl(a, e, rest, c, s, t, found, model);
    }

    @Override
    public TLCState enabled(SemanticNode e, IActionItemList rest, Context c, TLCState s, TLCState t, CostModel model) {
        read = -1; // ENABLED may look up a variable without evalAppl.
        return enabledImpl(e, (ActionItemList) rest, c, s, t, model);
    }

    @Override
    protected TLCState enabledAppl(OpApplNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            CostModel model) {
        return enabledApplImpl(e, rest, c, s, t, model);
    }

    @Override
    protected TLCState enabledUnchanged(SemanticNode e, ActionItemList rest, Context c, TLCState s, TLCState t,
            CostModel model) {
        return enabledUnchangedImpl(e, rest, c, s, t, model);
    }
}
