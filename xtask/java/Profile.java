import java.lang.management.ManagementFactory;
import java.util.Arrays;

import tlc2.TLC;
import tlc2.TLCGlobals;
import tlc2.tool.Worker;

/**
 * Runs TLC and samples the stack of its one worker: java -cp tla2tools.jar Profile.java STATES ARGUMENTS...
 *
 * TLC is stopped at STATES distinct states. The first half of them warms up the JVM. For the second half this prints
 * "profile:" and the microseconds of CPU time per state that the worker spent on each Part.
 */
public class Profile {
    private enum Part { ACTIONS, LIVENESS, SAFETY, STORAGE }

    public static void main(String[] arguments) throws Exception {
        Thread sampler = new Thread(() -> {
            try {
                sample(Long.parseLong(arguments[0]));
            } catch (InterruptedException | RuntimeException error) {
                error.printStackTrace();
            }
            Runtime.getRuntime().halt(0);
        });
        sampler.start();
        TLC.main(Arrays.copyOfRange(arguments, 1, arguments.length));
    }

    private static void sample(long limit) throws InterruptedException {
        while (states() < limit / 2) {
            Thread.sleep(20);
        }
        Thread worker = Thread.getAllStackTraces().keySet().stream().filter(t -> t instanceof Worker).findAny().get();
        long[] nanoseconds = new long[Part.values().length];
        long first = states();
        for (long before = time(worker); states() < limit;) {
            Thread.sleep(5);
            Part part = part(worker.getStackTrace());
            long now = time(worker);
            nanoseconds[part.ordinal()] += now - before;
            before = now;
        }
        long count = states() - first;
        StringBuilder line = new StringBuilder("profile:");
        Arrays.stream(nanoseconds).forEach(spent -> line.append(" ").append(spent / 1e3 / count));
        System.out.println(line);
    }

    private static long states() {
        return TLCGlobals.mainChecker == null ? 0 : TLCGlobals.mainChecker.getDistinctStatesGenerated();
    }

    private static long time(Thread thread) {
        return ManagementFactory.getThreadMXBean().getThreadCpuTime(thread.getId());
    }

    /** The innermost known frame decides, because TLC handles a successor from within the action that produced it. */
    private static Part part(StackTraceElement[] stack) {
        for (StackTraceElement frame : stack) {
            String method = frame.getMethodName();
            if (method.equals("doNextCheckLiveness")) {
                return Part.LIVENESS;
            } else if (method.startsWith("doNextCheck") || method.equals("isInModel")) {
                return Part.SAFETY;
            } else if (method.startsWith("getNextStates")) {
                return Part.ACTIONS;
            } else if (frame.getClassName().equals(Worker.class.getName())) {
                break;
            }
        }
        return Part.STORAGE;
    }
}
