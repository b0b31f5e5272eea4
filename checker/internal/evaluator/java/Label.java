package tlc2.tool.impl;

import java.util.*;
import tla2sany.semantic.*;
import tla2sany.st.*;
import tlc2.tool.ToolGlobals;
import tlc2.util.Context;
import tlc2.value.impl.*;

/** Writes the argument of a call with its bound names replaced, so that Now(1) and Now(2) differ. */
final class Label {
    private Label() {}

    /** Returns the source of e on one line. Tokens that the user has separated stay separated. */
    static String of(SemanticNode e, Context context) {
        String old = Explanation.text((Value) context.lookup(ToolGlobals.EXCEPT_AT));
        if (e instanceof AtNode) { // Its syntax tree is the whole clause of the EXCEPT.
            return old;
        }
        Map<String, String> meanings = new HashMap<>(Map.of("@", old));
        addMeanings(e, context, meanings);
        List<TreeNode> tokens = new ArrayList<>();
        addTokens(e.getTreeNode(), tokens);

        StringBuilder label = new StringBuilder();
        for (int i = 0; i < tokens.size(); i++) {
            String token = image(tokens, i);
            if (i > 0 && !touch(tokens.get(i - 1).getLocation(), tokens.get(i).getLocation())) {
                label.append(' ');
            }
            if (token.equals("EXCEPT")) { // A later @ may belong to this EXCEPT.
                meanings.remove("@");
            }
            boolean isField = image(tokens, i - 1).equals(".") || image(tokens, i + 1).equals("|->");
            label.append(isField ? token : meanings.getOrDefault(token, token));
        }
        return label.toString();
    }

    private static void addTokens(TreeNode node, List<TreeNode> tokens) {
        // A rule of the grammar that has matched nothing has no heirs either. Its image is its name.
        boolean isRule = node.getKind() > SyntaxTreeConstants.NULL_ID && node.getImage().startsWith("N_");
        if (node.heirs().length == 0 && !isRule) {
            tokens.add(node);
        }
        for (TreeNode heir : node.heirs()) {
            addTokens(heir, tokens);
        }
    }

    private static String image(List<TreeNode> tokens, int i) {
        return i < 0 || i >= tokens.size() ? "" : tokens.get(i).getImage();
    }

    private static boolean touch(Location first, Location second) {
        return first.endLine() == second.beginLine() && first.endColumn() + 1 == second.beginColumn();
    }

    /** Notes what each bound variable, parameter and LET in e stands for. */
    private static void addMeanings(SemanticNode e, Context context, Map<String, String> meanings) {
        if (e instanceof OpArgNode && ((OpArgNode) e).getName().toString().equals("LAMBDA")) {
            addMeanings(((OpDefNode) ((OpArgNode) e).getOp()).getBody(), context, meanings);
        } else if (e instanceof OpApplNode && !(((OpApplNode) e).getOperator() instanceof OpDeclNode)) {
            SymbolNode symbol = ((OpApplNode) e).getOperator();
            Object bound = context.lookup(symbol);
            if (bound instanceof LazyValue) {
                String source = of(((LazyValue) bound).expr, ((LazyValue) bound).con);
                boolean isOperand = source.matches("[\\w.\\[\\]\"']+");
                meanings.put(symbol.getName().toString(), isOperand ? source : "(" + source + ")");
            } else if (bound instanceof Value && symbol.getArity() == 0) {
                meanings.put(symbol.getName().toString(), Explanation.text((Value) bound));
            }
        }
        if (e != null && e.getChildren() != null) {
            Arrays.stream(e.getChildren()).forEach(child -> addMeanings(child, context, meanings));
        }
    }
}
