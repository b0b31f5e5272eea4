package tlc2.tool.liveness;

import tlc2.tool.ITool;
import tlc2.tool.TLCState;

/**
 * Replaces TLC's class of the same name, which stands for a negation in a temporal formula. TLC's tableau takes a negation to be
 * true unless it is that of a predicate. TLC moves only the outermost negation down to the predicates, and therefore finds a
 * counterexample to (~<>P) ~> Q where P always holds. Here {@link #simplify} moves every negation down.
 *
 * <p>TLC simplifies a formula right after it has tagged the predicates. Its later passes thus see only negated predicates, for
 * which the inherited methods are right.
 */
public class LNNeg extends LiveExprNode {
    private final LiveExprNode body;

    public LNNeg(LiveExprNode body) {
        this.body = body;
    }

    public LiveExprNode getBody() {
        return body;
    }

    @Override
    public LiveExprNode simplify() {
        return body.simplify().pushNeg();
    }

    @Override
    public LiveExprNode pushNeg() {
        return body;
    }

    @Override
    public LiveExprNode pushNeg(boolean negate) {
        return body.pushNeg(!negate);
    }

    @Override
    public int tagExpr(int nextTag) {
        return body.tagExpr(nextTag);
    }

    @Override
    public int getLevel() {
        return body.getLevel();
    }

    @Override
    public boolean containAction() {
        return body.containAction();
    }

    @Override
    public boolean eval(ITool tool, TLCState state, TLCState next) {
        return !body.eval(tool, state, next);
    }

    @Override
    public void toString(StringBuffer text, String padding) {
        body.toString(text.append('-'), padding + " ");
    }

    @Override
    public boolean equals(LiveExprNode other) {
        return other instanceof LNNeg && body.equals(((LNNeg) other).body);
    }
}
