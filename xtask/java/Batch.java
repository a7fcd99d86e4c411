import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;

import tlc2.TLCGlobals;
import tlc2.output.EC;
import tlc2.output.MP;
import tlc2.tool.ModelChecker;
import tlc2.tool.fp.FPSet;
import tlc2.tool.fp.MemFPSet;
import tlc2.tool.impl.FastTool;
import tlc2.tool.liveness.LiveWorker;
import tlc2.util.FP64;
import tlc2.util.NoopStateWriter;
import util.SimpleFilenameToStream;
import util.ToolIO;
import util.UniqueString;

/**
 * Runs TLC on many specifications in one JVM.
 *
 * Each line of input names a directory with M.tla and M.cfg. TLC's output goes to tlc.txt in that directory, and its exit
 * code to standard output. TLC keeps interned names in static fields, so the order of names is that of the first module.
 *
 * Run from source: java -cp tla2tools.jar Batch.java
 */
public class Batch {
    public static void main(String[] arguments) throws Exception {
        System.setProperty("tlc2.tool.queue.IStateQueue", "MemStateQueue");
        FP64.Init(0);

        PrintStream answers = System.out;
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            Path directory = Path.of(line);
            int code;
            try (PrintStream log = new PrintStream(new FileOutputStream(directory.resolve("tlc.txt").toFile()))) {
                System.setOut(log);
                System.setErr(log);
                ToolIO.out = log;
                ToolIO.err = log;
                code = check(directory);
            }
            answers.println(EC.ExitStatus.errorConstantToExitStatus(code));
        }
        System.exit(0);
    }

    private static int check(Path directory) throws Exception {
        String states = Files.createDirectories(directory.resolve("states")).toString();
        ToolIO.setUserDir(directory.toString());
        TLCGlobals.mainChecker = null;

        // A name remembers the index of its variable or definition in the previous specification.
        UniqueString.internTbl.toMap().values().forEach(name -> name.setLoc(-1));

        // After a liveness violation, every later liveness check would report one too.
        var finder = LiveWorker.class.getDeclaredField("errFoundByThread");
        finder.setAccessible(true);
        finder.setInt(null, -1);

        try {
            FastTool tool = new FastTool("M", "M", new SimpleFilenameToStream());
            FPSet visited = new MemFPSet().init(1, states, "M");
            TLCGlobals.mainChecker = new ModelChecker(tool, states, new NoopStateWriter(),
                    tool.getModelConfig().getCheckDeadlock(), null, CompletableFuture.completedFuture(visited),
                    System.currentTimeMillis());
            return TLCGlobals.mainChecker.modelCheck();
        } catch (util.Assert.TLCRuntimeException error) {
            return MP.printTLCRuntimeException(error);
        } catch (Exception | StackOverflowError error) {
            return MP.printError(EC.GENERAL, error);
        }
    }
}
