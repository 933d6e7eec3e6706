import com.google.gson.JsonObject;
import com.google.gson.JsonParser;

/// Prints the licences of the bundled libraries, and the licence and notice files in their jars.
///
/// Usage: `Notices BILL_OF_MATERIALS JAR_DIRECTORY`, with Gson on the class path.
void main(String[] args) throws IOException {
  IO.println("Skein includes an OpenJDK runtime (see runtime/legal) and these libraries.");
  IO.println("The class files of picocli and Bouncy Castle are repackaged for a faster start.\n");
  var bill = JsonParser.parseString(Files.readString(Path.of(args[0]))).getAsJsonObject();
  for (var component : bill.getAsJsonArray("components")) {
    printLicence(component.getAsJsonObject());
  }
  var printed = new HashSet<String>();
  try (var jars = Files.list(Path.of(args[1]))) {
    for (var jar : jars.sorted().toList()) {
      printNotices(jar, printed);
    }
  }
}

void printLicence(JsonObject library) {
  if (!library.get("group").getAsString().equals("dev.skein")) {
    IO.println(library.get("purl").getAsString());
    for (var choice : library.getAsJsonArray("licenses")) {
      var licence = choice.getAsJsonObject();
      var named = licence.has("license") ? licence.getAsJsonObject("license") : licence;
      named.asMap().values().forEach(value -> IO.println("    " + value.getAsString()));
    }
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
