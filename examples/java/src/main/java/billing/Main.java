package billing;

import java.util.Map;
import java.util.TreeSet;

/** A consume-transform-produce service. With --bug it makes a classic mistake. See examples/README.md. */
public final class Main {
    private static final Map<String, Runnable> VARIANTS = Map.of(
            "none", Service::exactlyOnce,
            "commit-before-processing", Bugs::commitBeforeProcessing,
            "no-idempotence", Bugs::noIdempotence,
            "aborted-side-effects", Bugs::abortedSideEffects);

    private Main() {}

    public static void main(String[] args) {
        String bug = args.length == 0 ? "none" : args.length == 2 && args[0].equals("--bug") ? args[1] : "";
        if (!VARIANTS.containsKey(bug)) {
            System.err.println("usage: billing [--bug " + String.join("|", new TreeSet<>(VARIANTS.keySet())) + "]");
            System.exit(2);
        }
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            Service.stopping = true;
            try {
                main.join(); // the current batch is finished first
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));
        VARIANTS.get(bug).run();
    }
}
