package dev.skein.manager.plan.schedule;

import dev.skein.common.net.Cidr;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import java.util.ArrayList;
import java.util.List;

/// A placement constraint, for example `node.labels.zone==east`, `node.ip!=10.1.0.0/16` or
/// `node.labels.zone in (east, west)`.
///
/// Keys: `node.id`, `node.hostname`, `node.ip` (an address or a CIDR block), `node.role` (`manager`
/// or `worker`), `node.platform.os`, `node.platform.arch`, `node.labels.NAME`,
/// `engine.labels.NAME`. Keys and values are case-insensitive, as in Swarm; only a label's own name
/// is not. A node without the label satisfies every `!=` and `notin`.
///
/// `==` and `!=` are sets of one value.
public sealed interface Constraint {
  /// Maximum length of a constraint, in characters.
  int LENGTH_MAX = 1_024;

  /// Whether the node satisfies the constraint.
  boolean isSatisfiedBy(Node node);

  /// Parses one constraint.
  ///
  /// @throws ConstraintException if the constraint is invalid; points at the invalid part
  static Constraint parse(String text) throws ConstraintException {
    return new ConstraintParser(text).parse();
  }

  /// Parses several constraints; a node has to satisfy all of them.
  ///
  /// @throws ConstraintException for the first invalid constraint; points at the invalid part
  static List<Constraint> parseAll(List<String> texts) throws ConstraintException {
    var constraints = new ArrayList<Constraint>(texts.size());
    for (var text : texts) {
      constraints.add(parse(text));
    }
    return List.copyOf(constraints);
  }

  /// A node's property that a constraint can check.
  enum Property {
    ID("node.id"),
    HOSTNAME("node.hostname"),
    ROLE("node.role"),
    OS("node.platform.os"),
    ARCHITECTURE("node.platform.arch");

    private final String key;

    Property(String key) {
      this.key = key;
    }

    String key() {
      return key;
    }

    String of(Node node) {
      return switch (this) {
        case ID -> node.getId();
        case HOSTNAME -> node.getDescription().getHostname();
        case ROLE -> role(node);
        case OS -> node.getDescription().getPlatform().getOs();
        case ARCHITECTURE -> node.getDescription().getPlatform().getArchitecture();
      };
    }

    /// The node's role; before its first certificate, the intended one.
    private static String role(Node node) {
      var role =
          node.getRole() == NodeRole.NODE_ROLE_UNSPECIFIED
              ? node.getSpec().getRole()
              : node.getRole();
      return role == NodeRole.NODE_ROLE_MANAGER ? "manager" : "worker";
    }
  }

  /// A constraint on a property that every node has.
  ///
  /// @param in whether the property must be one of the values, or else none of them
  /// @param values in lower case
  record OnProperty(Property property, boolean in, List<String> values) implements Constraint {
    public OnProperty {
      values = List.copyOf(values);
    }

    @Override
    public boolean isSatisfiedBy(Node node) {
      return values.contains(LetterCase.lower(property.of(node))) == in;
    }
  }

  /// A constraint on a label of the node or of its engine.
  ///
  /// @param in whether the label must be one of the values, or else none of them
  /// @param values in lower case
  record OnLabel(boolean ofEngine, String label, boolean in, List<String> values)
      implements Constraint {
    public OnLabel {
      values = List.copyOf(values);
    }

    @Override
    public boolean isSatisfiedBy(Node node) {
      var labels =
          ofEngine
              ? node.getDescription().getEngine().getLabelsMap()
              : node.getSpec().getLabelsMap();
      var actual = labels.get(label);
      return (actual != null && values.contains(LetterCase.lower(actual))) == in;
    }
  }

  /// A constraint on the node's address.
  ///
  /// @param in whether the address must be in one of the blocks, or else in none of them
  record OnAddress(boolean in, List<Cidr> blocks) implements Constraint {
    public OnAddress {
      blocks = List.copyOf(blocks);
    }

    @Override
    public boolean isSatisfiedBy(Node node) {
      var address = ConstraintParser.literalAddress(node.getStatus().getAddr());
      return (address != null && blocks.stream().anyMatch(block -> block.contains(address))) == in;
    }
  }
}
