package dev.skein.chaos.command;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import java.util.HashMap;
import java.util.stream.Collectors;

/// `skein chaos list`
final class FaultListing {

  private FaultListing() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "List all faults, and which of them the cluster supports.")
        .flags(
            Flag.string("format", "string", "Output format: table, json, raw or a template"),
            Flag.bool("quiet", 'q', "Print only names"))
        .examples("skein chaos list", "skein chaos list --format '{{.Name}}: {{.Summary}}'")
        .does((context, arguments) -> {
          var lab = ClusterSelector.present(context);
          var missing = new HashMap<String, String>();
          for (var fault : FaultCatalogue.all()) {
            lab.flatMap(fault::unsupported).ifPresent(why -> missing.put(fault.name(), why));
          }
          var listing =
              new Listing<Fault>("{{.Name}}\t{{.Supported}}\t{{.Summary}}", "Name")
                  .field("Name", "FAULT", Fault::name)
                  .field(
                      "Supported",
                      "HERE",
                      fault ->
                          lab.isEmpty() ? "?" : missing.containsKey(fault.name()) ? "no" : "yes")
                  .field("Summary", "WHAT HAPPENS", Fault::summary)
                  .field("Lasting", Fault::lasting)
                  .field("Missing", fault -> missing.getOrDefault(fault.name(), ""));
          return ListingFlags.print(context, arguments, listing.addAll(FaultCatalogue.all()));
        });
  }

  static String[] names() {
    return FaultCatalogue.all().stream().map(Fault::name).toArray(String[]::new);
  }

  /// An example step with the fault, as written in experiment files.
  static String example(Fault fault) {
    var options =
        fault.options().stream()
            .filter(option -> !(option.byDefault().isEmpty() && "".matches(option.pattern())))
            .map(option -> option.name() + ": \"" + option.byDefault() + "\"")
            .collect(Collectors.joining(", "));
    return "  - {at: 10s, fault: %s, target: any%s%s}"
        .formatted(
            fault.name(),
            fault.lasting() ? ", for: 20s" : "",
            options.isEmpty() ? "" : ", options: {" + options + "}");
  }
}
