package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.entries;
import static dev.skein.cli.compose.read.ValueAccess.items;
import static dev.skein.cli.compose.read.ValueAccess.text;

import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Empty;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.compose.read.SchemaType.Kind;
import dev.skein.cli.yaml.YamlDocument;
import dev.skein.model.task.FileModes;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;
import org.snakeyaml.engine.v2.nodes.Tag;

/// Turns the YAML of one file into checked values in their long forms. A value with an error is
/// left out, and so is an item of a list with any error in it.
final class ComposeYamlReader {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9._-]+");

  /// The maps of a project's named things.
  private static final Set<String> NAMED = Set.of("service", "job", "volume", "secret", "config");

  /// `extra_hosts` as a mapping.
  private static final SchemaType ADDRESSES =
      new SchemaType("addresses", Kind.MAP, ComposeSchema.SERVICE.child("dns"), Map.of());

  private final LoadContext context;
  private final String file;
  private final Map<String, String> variables;
  private final ComposeEntryRules rules;

  /// @param directory the base of relative paths
  ComposeYamlReader(
      LoadContext context, String file, Path directory, Map<String, String> variables) {
    this.context = context;
    this.file = file;
    this.variables = variables;
    rules = new ComposeEntryRules(context, directory, variables);
  }

  Mapping read(Node root) {
    var place = place(root);
    var value = value(root, ComposeSchema.FILE, "", place);
    return value instanceof Mapping mapping ? mapping : ValueAccess.mapping(place);
  }

  private SourceLocation place(Node node) {
    return new SourceLocation(file, YamlDocument.line(node));
  }

  private @Nullable ComposeValue value(
      Node node, SchemaType type, String key, SourceLocation place) {
    var tag = node.getTag().getValue();
    if (tag.equals("!reset")) {
      return context.replacing(new Empty(place));
    }
    if (tag.startsWith("!") && !tag.equals("!override") && !node.getTag().equals(Tag.ENV_TAG)) {
      context.error(place, key, "YAML drops a first word that begins with !: put it in quotes");
    }
    context.spend(place, 0);
    var value =
        switch (node) {
          case MappingNode mapping -> mapping(mapping, type, key, place);
          case SequenceNode sequence -> sequence(sequence, type, key, place);
          case ScalarNode scalar -> scalar(scalar, type, key, place);
          default -> throw new IllegalStateException("a node of " + node.getClass());
        };
    return value != null && tag.equals("!override") ? context.replacing(value) : value;
  }

  private @Nullable ComposeValue scalar(
      ScalarNode node, SchemaType type, String key, SourceLocation place) {
    var written = node.getValue();
    if (node.isPlain() && List.of("", "~", "null", "Null", "NULL").contains(written)) {
      return node.getTag().equals(Tag.STR)
          ? typed(written, written, type, key, place)
          : new Empty(place);
    }
    var kind = type.kind();
    var bare = node.isPlain() && (!node.getTag().equals(Tag.STR) || written.contains("_"));
    var isText = kind == Kind.TEXT || kind == Kind.PATH || type.element() != null;
    var respelled = bare && !isText ? ScalarRules.respelled(written) : written;
    if (kind == Kind.VALUE && !respelled.equalsIgnoreCase(written)) {
      context.warn(place, key, "YAML changes the spelling of this number: put it in quotes");
    }
    if (kind == Kind.MODE && bare && ScalarRules.isNumber(respelled) && !respelled.contains(".")) {
      if (written.matches("[1-9][0-9]{2,3}")) {
        FileModes.mistake(Integer.parseInt(written))
            .ifPresent(mistake -> context.error(place, key, mistake));
      }
      // Only a mode in quotes is octal without a leading zero.
      respelled = new BigInteger(respelled).toString(8);
    }
    var text = interpolated(respelled, key, place);
    return text == null ? null : typed(text, written, type, key, place);
  }

  private @Nullable String interpolated(String written, String key, SourceLocation place) {
    try {
      var text =
          context.options.skipInterpolation()
              ? written
              : Interpolation.of(written, variables::get, name -> context.unset(place, key, name));
      context.spend(place, text.length());
      return text;
    } catch (IllegalArgumentException e) {
      context.error(place, key, String.valueOf(e.getMessage()));
      return null;
    }
  }

  /// @param written the text before its variables were replaced, which errors may quote
  private @Nullable ComposeValue typed(
      String text, String written, SchemaType type, String key, SourceLocation place) {
    var mainKey = ShortForms.mainKey(type);
    if (mainKey != null || ShortForms.isSingle(type)) {
      var part = typed(text, written, type.child(mainKey == null ? "" : mainKey), key, place);
      if (part == null) {
        return null;
      }
      return mainKey == null
          ? new Sequence(place, text.isEmpty() ? List.of() : List.of(part))
          : new Mapping(place, new LinkedHashMap<>(Map.of(mainKey, part)));
    }
    if (context.options.skipInterpolation() && text.contains("$")) {
      return new Scalar(place, text);
    }
    try {
      var expanded = ShortForms.expanded(type, text, place);
      if (expanded != null) {
        context.spend(expanded);
        return expanded instanceof Mapping record ? rules.finished(record, type, key) : expanded;
      }
      var kind = type.kind();
      var isPath = kind == Kind.PATH || (kind == Kind.CONTEXT && !ScalarRules.isRemote(text));
      return new Scalar(place, isPath ? rules.path(text) : ScalarRules.checked(type, text));
    } catch (IllegalArgumentException e) {
      var maybeSecret =
          type.kind() == Kind.MAP || List.of("command", "secret").contains(type.name());
      var what = maybeSecret ? "this text" : LoadContext.quoted(written);
      var empty = text.isEmpty() && !written.isEmpty();
      context.error(place, key, what + (empty ? " is empty: " : " is invalid: ") + e.getMessage());
      return null;
    }
  }

  private @Nullable ComposeValue sequence(
      SequenceNode node, SchemaType type, String key, SourceLocation place) {
    var listed = ShortForms.isListed(type);
    if (!listed && type.kind() != Kind.LIST && type.kind() != Kind.ANY) {
      context.error(place, key, "is a list: write " + ScalarRules.expected(type));
      return null;
    }
    var itemType = listed ? SchemaType.of(Kind.TEXT) : type.item();
    var items = new ArrayList<ComposeValue>();
    var map = ValueAccess.mapping(place);
    var index = 0;
    for (var itemNode : node.getValue()) {
      var itemKey = key + "[" + index++ + "]";
      if (listed && type.item().kind() != Kind.RECORD && itemNode instanceof MappingNode) {
        context.error(place(itemNode), itemKey, "write NAME=value, in quotes if it has \": \"");
        continue;
      }
      var errors = context.errors();
      var item = value(itemNode, itemType, itemKey, place(itemNode));
      if (item == null
          || context.errors() > errors
          || (item instanceof Empty && context.replaces(item))) {
        continue;
      }
      if (item instanceof Empty && type.kind() != Kind.ANY) {
        context.error(item.place(), itemKey, "is empty: write a value, or remove the item");
      } else if (listed) {
        addListed(item, type, itemKey, map);
      } else if (type.name().equals("hosts")) {
        items.addAll(hosts(text(item), itemKey, item.place()));
      } else if (item instanceof Sequence ports && itemType.name().equals("port")) {
        items.addAll(ports.items());
      } else if (!(type.name().equals("texts") && text(item).isEmpty())) {
        items.add(item);
      }
    }
    return listed ? map : ValueMerger.unique(context, type, items, key, place, true);
  }

  /// Adds `NAME` or `NAME=value` to a map.
  private void addListed(ComposeValue item, SchemaType type, String key, Mapping map) {
    var place = item.place();
    var parts = text(item).split("=", type.item().kind() == Kind.RECORD ? 1 : 2);
    ComposeValue value = new Empty(place);
    if (parts[0].isEmpty()) {
      context.warn(place, key, "has no name, and is ignored");
      return;
    } else if (parts.length == 2) {
      value = typed(parts[1], parts[0], type.item(), key, place);
    } else if (type.name().equals("dependencies")) {
      value = ValueAccess.mapping(place, "condition", "service_started", "required", "true");
    }
    if (!parts[0].equals(parts[0].strip())) {
      context.warn(place, key, "the space before = is a part of the name: remove it");
    }
    if (value != null) {
      map.entries().put(parts[0], entry(parts[0], value, type));
    }
  }

  /// A map's value, with what null means in that map.
  private ComposeValue entry(String name, ComposeValue value, SchemaType type) {
    if (!(value instanceof Empty) || context.replaces(value)) {
      return value;
    }
    var place = value.place();
    return switch (type.name()) {
      case "variables" ->
          variables.containsKey(name) && !context.options.skipInterpolation()
              ? spent(new Scalar(place, variables.get(name)))
              : value;
      case "pairs", "options" -> new Scalar(place, "");
      case "attachments", "uses" -> value;
      default -> type.item().kind() == Kind.RECORD ? ValueAccess.mapping(place) : value;
    };
  }

  private ComposeValue spent(ComposeValue value) {
    context.spend(value);
    return value;
  }

  private List<ComposeValue> hosts(String text, String key, SourceLocation place) {
    try {
      return context.options.skipInterpolation() && text.contains("$")
          ? List.of(new Scalar(place, text))
          : items(spent(ShortForms.hosts(text, place)));
    } catch (IllegalArgumentException e) {
      context.error(place, key, String.valueOf(e.getMessage()));
      return List.of();
    }
  }

  private @Nullable ComposeValue mapping(
      MappingNode node, SchemaType type, String key, SourceLocation place) {
    if (type.name().equals("hosts")) {
      var hosts = new ArrayList<ComposeValue>();
      var byName = mapping(node, ADDRESSES, key, place);
      for (var host : new TreeMap<>(entries(byName)).entrySet()) {
        for (var address : items(host.getValue())) {
          hosts.addAll(hosts(host.getKey() + "=" + text(address), key, address.place()));
        }
      }
      return new Sequence(place, hosts);
    }
    if (!List.of(Kind.MAP, Kind.RECORD, Kind.ANY).contains(type.kind())) {
      context.error(place, key, "is a mapping: write " + ScalarRules.expected(type));
      return null;
    }
    var mapping = ValueAccess.mapping(place);
    var lines = new HashMap<String, Integer>();
    for (var tuple : node.getValue()) {
      var at = place(tuple.getKeyNode());
      if (!(tuple.getKeyNode() instanceof ScalarNode keyNode)) {
        context.error(at, key, "has a key that is no text: put a value with {{ in quotes");
        continue;
      }
      var name = keyNode.getValue();
      var below = ValueAccess.below(key, name);
      context.spend(at, below.length());
      var first = lines.putIfAbsent(name, at.line());
      if (first != null) {
        context.error(at, below, "is on line " + first + " already: keep one of the two");
      } else {
        add(name, tuple.getValueNode(), type, below, at, mapping);
      }
    }
    return rules.finished(mapping, type, key);
  }

  private void add(
      String name, Node node, SchemaType type, String key, SourceLocation place, Mapping mapping) {
    if (type.name().equals("service") && name.equals("cgroupns_mode")) {
      // The name in files of version 3.
      name = "cgroup";
    }
    var isRecord = type.kind() == Kind.RECORD;
    var takesExtension = Set.of("service", "job", "secret").contains(type.name());
    var isFile = type.name().equals("file");
    if (isFile && SkeinExtension.resembles(name) && node.getAnchor().isPresent()) {
      // It only holds an anchor, whose aliases have the value already.
      if (name.equals("x-skein") && SkeinExtension.hasBackup(node)) {
        context.warn(
            place,
            key,
            "has an anchor, so its backup covers only the services that use the anchor: to cover"
                + " all, write it without one");
      }
      return;
    }
    if (isRecord && SkeinExtension.resembles(name)) {
      if (!takesExtension && !isFile) {
        context.error(
            place, key, "has no effect here: write x-skein directly under a service or a secret");
        return;
      } else if (!name.equals("x-skein")) {
        context.error(place, key, "unknown key: did you mean \"x-skein\"?");
        return;
      }
    }
    if (isRecord && !name.startsWith("x-") && !type.fields().containsKey(name)) {
      rules.unknown(name, type, key, place);
      return;
    }
    if (NAMED.contains(type.item().name()) && !NAME.matcher(name).matches()) {
      context.error(place, key, "write a name of letters, digits, _, . and -");
    }
    var value = value(node, type.child(name), key, place);
    if (value == null) {
      return;
    }
    // Null restores the image's command, and otherwise says nothing.
    if (isRecord && value instanceof Empty && !context.replaces(value)) {
      if (!type.child(name).name().equals("command")) {
        return;
      }
      context.replacing(value);
    }
    mapping.entries().put(name, isRecord ? value : entry(name, value, type));
  }
}
