package tlc2.tool.liveness;

import tlc2.tool.ITool;
import tlc2.tool.TLCState;
import tlc2.util.Context;

/**
 * Replaces TLC's class of the same name, which stands for a constant part of a temporal formula, such as w \in Healthy. TLC's
 * tableau checks only the parts that are an LNState, and takes the others to be true. It therefore finds a counterexample to
 * FALSE ~> P (tlaplus issue 604). Here a constant is an LNState: a predicate that has the same value in every state.
 */
class LNBool extends LNState {
    public static final LNBool TRUE = new LNBool(true);
    public static final LNBool FALSE = new LNBool(false);

    /** The value. TLC reads it under this name. */
    protected final boolean b;

    public LNBool(boolean b) {
        super(Context.Empty);
        this.b = b;
    }

    @Override
    public boolean eval(ITool tool, TLCState state, TLCState next) {
        return b;
    }

    @Override
    public void toString(StringBuffer text, String padding) {
        text.append(b ? "TRUE" : "FALSE");
    }

    @Override
    public LiveExprNode pushNeg() {
        return b ? FALSE : TRUE;
    }

    @Override
    public LiveExprNode pushNeg(boolean negate) {
        return negate ? pushNeg() : this;
    }

    /** Other predicates are equal if their tags are. Tags begin at 1, so a constant keeps the tag 0, and equals none of them. */
    @Override
    public int tagExpr(int nextTag) {
        return nextTag;
    }

    @Override
    public boolean equals(LiveExprNode other) {
        return other instanceof LNBool && ((LNBool) other).b == b;
    }
}
