import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.nio.file.Files;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

import pcal.Translator;
import tla2sany.semantic.OpDefNode;
import tlc2.tool.Action;
import tlc2.tool.StateVec;
import tlc2.tool.TLCState;
import tlc2.tool.impl.FastTool;
import tlc2.tool.impl.Tool;
import tlc2.util.Context;
import tlc2.value.impl.Enumerable;
import tlc2.value.impl.FcnRcdValue;
import tlc2.value.impl.RecordValue;
import tlc2.value.impl.SetEnumValue;
import tlc2.value.impl.StringValue;
import tlc2.value.impl.TupleValue;
import tlc2.value.impl.Value;
import util.SimpleFilenameToStream;
import util.ToolIO;
import util.UniqueString;

/**
 * Asks TLC many things in one run. Values are written in one form only: no intervals, no functions that are tuples, no
 * line breaks.
 *
 * Evaluate.java DIR MODULE: what the operators are whose names start with "E_": a line each, with the name and either
 * "=" and the value, or "!" and the first line of the error.
 *
 * Evaluate.java DIR: the states of every module with a specification; if it has an algorithm, after pcal.trans, in
 * place. A line each, with the name and either "=", how many there are and a sum over them, which equal sets of states
 * have in common, or "!" and what is wrong. "limit" stands for too many, or for a timeout. The configuration has the
 * name of the module, or is all.cfg.
 *
 * Run from source: java -cp tla2tools.jar Evaluate.java ...
 */
public class Evaluate {
    /** Modules with more states are left to others. */
    private static final int MOST = 20_000;
    /** The CPU time for one module. A step with many choices can take very long to reach few distinct states. */
    private static final long MAX_NANOSECONDS = 30_000_000_000L;

    public static void main(String[] arguments) throws Exception {
        PrintStream out = System.out;
        ByteArrayOutputStream said = new ByteArrayOutputStream();
        PrintStream silent = new PrintStream(said);
        System.setOut(silent);
        System.setErr(silent);
        ToolIO.out = silent;
        ToolIO.err = silent;
        ToolIO.setUserDir(arguments[0] + File.separator);
        if (arguments.length > 1) {
            operators(arguments[0], arguments[1], out, said);
            return;
        }
        File[] files = new File(arguments[0]).listFiles((d, name) -> name.endsWith(".tla"));
        Arrays.sort(files);
        for (File file : files) {
            String name = file.getName().replace(".tla", "");
            String text = Files.readString(file.toPath());
            boolean isAlgorithm = text.contains("--algorithm") || text.contains("--fair algorithm");
            if (!isAlgorithm && !text.contains("BEGIN TRANSLATION")) {
                continue;
            }
            said.reset();
            try {
                if (isAlgorithm) {
                    translate(file, text);
                }
                out.println(name + " " + states(arguments[0], name));
            } catch (Throwable error) {
                out.println(name + " ! " + (error.getMessage() + " " + said).replaceAll("\\s+", " "));
            }
        }
    }

    private static void operators(String directory, String module, PrintStream out, ByteArrayOutputStream said) {
        Tool tool;
        try {
            tool = new FastTool(directory, module, module, new SimpleFilenameToStream(directory));
        } catch (Throwable error) {
            out.println(said);
            throw error;
        }
        for (OpDefNode definition : tool.getSpecProcessor().getRootModule().getOpDefs()) {
            String name = definition.getName().toString();
            if (!name.startsWith("E_")) {
                continue;
            }
            try {
                Value value = (Value) tool.eval(definition.getBody(), Context.Empty, TLCState.Empty);
                out.println(name + " = " + show(value));
            } catch (Throwable error) {
                out.println(name + " ! " + String.valueOf(error.getMessage()).replaceAll("\\s+", " "));
            }
        }
    }

    private static void translate(File file, String text) throws Exception {
        Translator translator = new Translator(text, List.of("-nocfg"));
        if (!succeeds(translator)) {
            throw new Exception("pcal.trans: " + translator.getErrors());
        }
        Files.writeString(file.toPath(), translator.getOutput());
    }

    /** Runs the translator. Releases after 2.15 take a callback, so the method is found by reflection. */
    private static boolean succeeds(Translator translator) throws Exception {
        try {
            return (boolean) Translator.class.getMethod("translate").invoke(translator);
        } catch (NoSuchMethodException newer) {
            Object callback = Class.forName("pcal.ValidationCallBack$Noop").getConstructor().newInstance();
            Class<?> type = Class.forName("pcal.ValidationCallBack");
            return (boolean) Translator.class.getMethod("translate", type).invoke(translator, callback);
        }
    }

    /** All states of a module, breadth first. */
    private static String states(String directory, String name) throws Exception {
        // A name knows whether it was a variable of the module before.
        UniqueString.internTbl.toMap().values().forEach(known -> known.setLoc(-1));
        String config = new File(directory, name + ".cfg").exists() ? name : "all";
        Tool tool = new FastTool(directory, name, config, new SimpleFilenameToStream(directory));
        Set<String> seen = new HashSet<>();
        ArrayDeque<TLCState> open = new ArrayDeque<>();
        add(tool.getInitStates(), seen, open);
        ThreadMXBean clock = ManagementFactory.getThreadMXBean();
        long deadline = clock.getCurrentThreadCpuTime() + MAX_NANOSECONDS;
        while (!open.isEmpty()) {
            if (seen.size() > MOST || clock.getCurrentThreadCpuTime() > deadline) {
                return "! limit";
            }
            TLCState state = open.poll();
            for (Action action : tool.getActions()) {
                add(tool.getNextStates(action, state), seen, open);
            }
        }
        long sum = 0;
        for (String state : seen) {
            long hash = 1125899906842597L;
            for (int i = 0; i < state.length(); i++) {
                hash = 31 * hash + state.charAt(i);
            }
            sum += hash * hash;
        }
        return "= " + seen.size() + " " + Long.toHexString(sum);
    }

    private static void add(StateVec states, Set<String> seen, ArrayDeque<TLCState> open) {
        for (int i = 0; i < states.size(); i++) {
            Map<String, String> variables = new TreeMap<>();
            for (Map.Entry<UniqueString, ?> variable : states.elementAt(i).getVals().entrySet()) {
                variables.put(variable.getKey().toString(), show((Value) variable.getValue()));
            }
            if (seen.add(variables.toString())) {
                open.add(states.elementAt(i));
            }
        }
    }

    private static String show(Value value) {
        StringBuilder text = new StringBuilder();
        show(value, text);
        return text.toString();
    }

    private static void show(Value value, StringBuilder text) {
        if (value instanceof Enumerable) {
            SetEnumValue set = (SetEnumValue) value.toSetEnum();
            set.normalize();
            text.append("{");
            for (int i = 0; i < set.elems.size(); i++) {
                text.append(i == 0 ? "" : ", ");
                show((Value) set.elems.elementAt(i), text);
            }
            text.append("}");
            return;
        }
        // A string is a sequence of characters, too.
        if (value instanceof StringValue) {
            text.append(value);
            return;
        }
        TupleValue tuple = (TupleValue) value.toTuple();
        if (tuple != null) {
            text.append("<<");
            for (int i = 0; i < tuple.elems.length; i++) {
                text.append(i == 0 ? "" : ", ");
                show((Value) tuple.elems[i], text);
            }
            text.append(">>");
            return;
        }
        RecordValue record = (RecordValue) value.toRcd();
        if (record != null) {
            record.normalize();
            text.append("[");
            for (int i = 0; i < record.names.length; i++) {
                text.append(i == 0 ? "" : ", ").append(record.names[i]).append(" |-> ");
                show((Value) record.values[i], text);
            }
            text.append("]");
            return;
        }
        FcnRcdValue function = (FcnRcdValue) value.toFcnRcd();
        if (function != null) {
            function.normalize();
            Value[] domain = (Value[]) function.getDomainAsValues();
            text.append("(");
            for (int i = 0; i < domain.length; i++) {
                text.append(i == 0 ? "" : " @@ ");
                show(domain[i], text);
                text.append(" :> ");
                show((Value) function.values[i], text);
            }
            text.append(")");
            return;
        }
        text.append(value);
    }
}
