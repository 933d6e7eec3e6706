import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;

/// Prints Skein's own jars, the licences of the bundled libraries, and the licence and notice files
/// in their jars. Then prints the licences that the jars lack. It fails if a library's licence is
/// in neither place, unless that is Apache's, which is Skein's own.
///
/// Usage: `Notices BILL_OF_MATERIALS JAR_DIRECTORY LICENCE_DIRECTORY`, with Gson on the class path.
void main(String[] args) throws IOException {
  var bill = JsonParser.parseString(Files.readString(Path.of(args[0]))).getAsJsonObject();
  var byOwnership =
      bill.getAsJsonArray("components").asList().stream()
          .map(JsonElement::getAsJsonObject)
          .collect(Collectors.partitioningBy(this::isOwn));
  requireTexts(byOwnership.get(false), Path.of(args[1]), Path.of(args[2]));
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

/// A text in the directory is named after its library, or after the last word of the library's
/// group. A text in a jar serves the whole group.
void requireTexts(List<JsonObject> libraries, Path jars, Path licences) throws IOException {
  var served = new HashSet<String>();
  var unlisted = new TreeSet<String>();
  try (var all = Files.list(jars)) {
    all.map(jar -> jar.getFileName().toString()).forEach(unlisted::add);
  }
  unlisted.removeIf(jar -> jar.startsWith("skein-"));
  for (var library : libraries) {
    var start = text(library, "name") + "-" + text(library, "version");
    unlisted.removeIf(jar -> jar.startsWith(start));
    if (hasLicence(jars.resolve(start + ".jar"))) {
      served.add(text(library, "group"));
    }
  }
  var lacking = new ArrayList<>(unlisted);
  for (var library : libraries) {
    var group = text(library, "group");
    var names = Stream.of(text(library, "name"), group.substring(group.lastIndexOf('.') + 1));
    if (!served.contains(group)
        && !String.valueOf(library.get("licenses")).contains("\"Apache-2.0\"")
        && names.noneMatch(name -> Files.exists(licences.resolve(name + ".txt")))) {
      lacking.add(text(library, "name"));
    }
  }
  if (!lacking.isEmpty()) {
    System.err.printf("Notices: %s lacks the licence texts of %s%n", licences, lacking);
    System.exit(1);
  }
}

String text(JsonObject library, String field) {
  return library.get(field).getAsString();
}

boolean hasLicence(Path jar) throws IOException {
  if (!Files.exists(jar)) {
    return false;
  }
  try (var zip = new ZipFile(jar.toFile())) {
    return zip.stream()
        .anyMatch(entry -> entry.getName().matches("(.*/)?LICENSE[^/]*(?<!\\.class)"));
  }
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
