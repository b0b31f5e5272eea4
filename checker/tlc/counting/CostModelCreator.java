package tlc2.tool.coverage;

import tla2sany.semantic.SemanticNode;
import tlc2.output.EC;
import tlc2.output.MP;
import tlc2.tool.Action;
import tlc2.tool.ITool;

/**
 * Replaces TLC's class of the same name, and counts only how often each action fires. The original allocates a counter for every
 * path to every expression, which dominates the run time for a large specification.
 */
public final class CostModelCreator implements CostModel {
    private final ActionWrapper counts;

    private CostModelCreator(Action action) {
        counts = new ActionWrapper(action, ActionWrapper.Relation.NEXT);
    }

    public static void create(ITool tool) {
        for (Action action : tool.getActions()) {
            action.cm = new CostModelCreator(action);
        }
    }

    public static void report(ITool tool, long start) {
        MP.printMessage(EC.TLC_COVERAGE_START);
        for (Action action : tool.getActions()) {
            action.cm.report();
        }
        MP.printMessage(EC.TLC_COVERAGE_END);
    }

    @Override
    public CostModel get(SemanticNode expression) {
        return DO_NOT_RECORD;
    }

    @Override
    public CostModel getAndIncrement(SemanticNode expression) {
        return DO_NOT_RECORD;
    }

    @Override
    public CostModel getRoot() {
        return this;
    }

    @Override
    public CostModel incInvocations() {
        return counts.incInvocations();
    }

    @Override
    public CostModel incInvocations(long more) {
        return counts.incInvocations(more);
    }

    @Override
    public CostModel incSecondary() {
        return counts.incSecondary();
    }

    @Override
    public CostModel incSecondary(long more) {
        return counts.incSecondary(more);
    }

    @Override
    public CostModel report() {
        return counts.report();
    }
}
