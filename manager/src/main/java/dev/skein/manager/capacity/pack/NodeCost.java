package dev.skein.manager.capacity.pack;

import java.util.function.Consumer;
import java.util.regex.Pattern;

/// A node's running costs, from its labels `watts` and `cost`. A missing label counts as 0.

record NodeCost(double watts, double cost) {
  // A number has no comma, because "1,200" means 1200 to some and 1.2 to others.
  private static final String NUMBER = "\\s*(\\d{1,12}(?:\\.\\d{0,12})?|\\.\\d{1,12})\\s*";
  private static final Pattern WATTS = Pattern.compile(NUMBER + "(?i:w|watts?)?\\s*");
  private static final Pattern COST = Pattern.compile(NUMBER);

  static NodeCost of(Bin bin, Consumer<String> warnings) {
    return new NodeCost(read(bin, "watts", WATTS, warnings), read(bin, "cost", COST, warnings));
  }

  private static double read(Bin bin, String label, Pattern form, Consumer<String> warnings) {
    var text = bin.node.getSpec().getLabelsMap().get(label);
    var matcher = form.matcher(text == null ? "0" : text);
    if (matcher.matches()) {
      return Double.parseDouble(matcher.group(1));
    }
    warnings.accept(
        "the label %s=%s of node %s is ignored: write a number such as 120 or 12.5"
            .formatted(label, text, bin.name));
    return 0;
  }
}
