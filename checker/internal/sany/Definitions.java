import java.io.PrintStream;
import java.util.Arrays;
import tla2sany.drivers.SANY;
import tla2sany.modanalyzer.SpecObj;
import util.SimpleFilenameToStream;

/**
 * Prints the definitions without parameters that a module sees at its top level, including inherited
 * ones. Each line has the word "definition", and then its line number, level, name and module.
 *
 * <p>The arguments are the module's file, and the directories in which SANY looks for modules.
 */
final class Definitions {
    void main(String[] args) throws ReflectiveOperationException {
        PrintStream list = System.out;
        System.setOut(System.err); // SANY reports its progress and some mistakes on the standard output.
        var spec = new SpecObj(args[0], new SimpleFilenameToStream(Arrays.copyOfRange(args, 1, args.length)));

        // The type of this method's result differs between versions of TLC, so a direct call would not link.
        SANY.class.getMethod("frontEndMain", SpecObj.class, String.class, PrintStream.class)
                .invoke(null, spec, args[0], System.err);
        for (var d : spec.getExternalModuleTable().getRootModule().getOpDefs()) {
            if (d.getArity() == 0) {
                var place = d.getLocation();
                list.printf("definition %s %s %s %s\n", place.beginLine(), d.getLevel(), d.getName(), place.source());
            }
        }
    }
}
