import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;

/// Prints Skein's own jars, the licences of the bundled libraries, and the licence and notice files
/// in their jars. Then prints the licences that the jars lack.
///
/// Usage: `Notices BILL_OF_MATERIALS JAR_DIRECTORY LICENCE_DIRECTORY`, with Gson on the class path.
void main(String[] args) throws IOException {
  var bill = JsonParser.parseString(Files.readString(Path.of(args[0]))).getAsJsonObject();
  var byOwnership =
      bill.getAsJsonArray("components").asList().stream()
          .map(JsonElement::getAsJsonObject)
          .collect(Collectors.partitioningBy(this::isOwn));
  IO.println("These jars are Skein's own, under the licence in the file LICENSE.");
  byOwnership.get(true).forEach(own -> IO.println("    " + own.get("name").getAsString()));
  IO.println("\nSkein includes an OpenJDK runtime (see runtime/legal) and these libraries.");
  IO.println("The class files of picocli and Bouncy Castle are repackaged for a faster start.\n");
  byOwnership.get(false).forEach(this::printLicence);
  var printed = new HashSet<String>();
  try (var jars = Files.list(Path.of(args[1]))) {
    for (var jar : jars.sorted().toList()) {
      printNotices(jar, printed);
    }
  }
  try (var licences = Files.list(Path.of(args[2]))) {
    for (var licence : licences.sorted().toList()) {
      IO.println("\n== %s\n\n%s".formatted(licence.getFileName(), Files.readString(licence)));
    }
  }
}

boolean isOwn(JsonObject component) {
  return component.get("group").getAsString().equals("dev.skein");
}

void printLicence(JsonObject library) {
  IO.println(library.get("purl").getAsString());
  for (var choice : library.getAsJsonArray("licenses")) {
    var licence = choice.getAsJsonObject();
    var named = licence.has("license") ? licence.getAsJsonObject("license") : licence;
    named.asMap().values().forEach(value -> IO.println("    " + value.getAsString()));
  }
}

void printNotices(Path jar, Set<String> printed) throws IOException {
  try (var zip = new ZipFile(jar.toFile())) {
    for (var entry : zip.stream().toList()) {
      if (entry.getName().matches("(.*/)?(LICENSE|NOTICE)[^/]*(?<!\\.class)")) {
        var text = new String(zip.getInputStream(entry).readAllBytes(), StandardCharsets.UTF_8);
        if (printed.add(text)) {
          IO.println("\n== %s: %s\n\n%s".formatted(jar.getFileName(), entry.getName(), text));
        }
      }
    }
  }
}
