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
final class Interpreter extends FastTool {
    /** Comparing so many references takes about as long as evaluating one expression. */
    private static final int REFERENCES_PER_COST = 64;

    /** The variables that the last formula read, as bits by their positions in a state. */
    long read;

    /** The last formula's cost, in expressions and elements. Unlike time, it is reproducible. */
    long cost;

    /** Whether the last formula was ended by an exception, because it cost too much. */
    boolean abandoned;

    /** What the current formula may cost, or 0 if there is no limit. */
    private long maxCost;

    /** Whether the current formula has already computed a {@link #gain}. */
    private boolean hasGained;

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
    Value evaluate(ExprNode formula, TLCState from, TLCState to, long maxCost) {
        read = cost = 0;
        abandoned = hasGained = false;
        this.maxCost = maxCost;
        sets = new IdentityHashMap<>(2);
        sets.put(from, new IdentityHashMap<>());
        sets.put(to, new IdentityHashMap<>());
        try {
            return eval(formula, Context.Empty, from, to, EvalControl.Clear, CostModel.DO_NOT_RECORD);
        } finally {
            sets = null;
            this.maxCost = 0;
        }
    }

    Value evaluate(String name) {
        return evaluate(getRootModule().getOpDef(name).getBody(), TLCState.Empty, TLCState.Empty, 0);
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
        if (maxCost != 0 && cost > maxCost) {
            abandoned = true;
            throw new IllegalStateException("the formula costs too much");
        }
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
        if (value == null && explanation == null && isGain(e)) {
            value = gain(e.getArgs(), c, s, t, control, model);
        }
        if (value == null) {
            value = super.evalAppl(e, c, s, t, control, model);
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

    /** Reports whether e subtracts a variable from a primed variable, like msgs' \ msgs. */
    private static boolean isGain(OpApplNode e) {
        return applies(e, OPCODE_setdiff) && applies(e.getArgs()[0], OPCODE_prime)
                && isVariable(((OpApplNode) e.getArgs()[0]).getArgs()[0]) && isVariable(e.getArgs()[1]);
    }

    private static boolean applies(SemanticNode e, int opcode) {
        return e instanceof OpApplNode && BuiltInOPs.getOpCode(((OpApplNode) e).getOperator().getName()) == opcode;
    }

    private static boolean isVariable(SemanticNode e) {
        return e instanceof OpApplNode && ((OpApplNode) e).getOperator().getKind() == ASTConstants.VariableDeclKind;
    }

    /**
     * Subtracts two sets without comparing their values, which is possible because Decoder.add keeps
     * the old elements and their order. Returns null if the first set has not grown from the second.
     */
    private Value gain(SemanticNode[] operands, Context c, TLCState s, TLCState t, int control, CostModel model) {
        long costBefore = cost;
        Value first = eval(operands[0], c, s, t, control, model), second = eval(operands[1], c, s, t, control, model);
        if (!(first instanceof SetEnumValue && second instanceof SetEnumValue && first.isNormalized())) {
            return null;
        }
        ValueVec now = ((SetEnumValue) first).elems, old = ((SetEnumValue) second).elems, gained = new ValueVec();
        int kept = 0;
        for (int i = 0; i < now.size(); i++) {
            if (kept < old.size() && now.elementAt(i) == old.elementAt(kept)) {
                kept++;
            } else {
                gained.addElement(now.elementAt(i));
            }
        }
        if (kept < old.size()) {
            return null;
        }
        // One pass is free, however long the run, because decoding the step has taken longer.
        cost = costBefore + gained.size() + (hasGained ? now.size() / REFERENCES_PER_COST : 0);
        hasGained = true;
        return new SetEnumValue(gained, true);
    }

    /** Reports whether e has one value in a state: a module's definition, applied to literals. */
    private boolean isNamed(OpApplNode e) {
        return named.computeIfAbsent(e, key -> moduleOf(e) != null && e.getLevel() <= LevelConstants.VariableLevel
                && Arrays.stream(e.getArgs()).allMatch(a -> a instanceof StringNode || a instanceof NumeralNode));
    }

    /** Returns the module that defines the operator of e, or null if there is none, as in a LET. */
    static ModuleNode moduleOf(OpApplNode e) {
        if (e.getOperator().getKind() != ASTConstants.UserDefinedOpKind) {
            return null;
        }
        ModuleNode module = ((OpDefNode) e.getOperator()).getOriginallyDefinedInModuleNode();
        return module != null && module.getOpDef(e.getOperator().getName()) == e.getOperator() ? module : null;
    }

    @Override
    public TLCState enabled(SemanticNode e, IActionItemList rest, Context c, TLCState s, TLCState t, CostModel model) {
        read = -1; // ENABLED may look up a variable without evalAppl.
        return super.enabled(e, rest, c, s, t, model);
    }
}
