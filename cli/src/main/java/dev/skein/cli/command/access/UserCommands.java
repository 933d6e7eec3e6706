package dev.skein.cli.command.access;

import com.google.protobuf.Empty;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.LetterCase;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.CreatedObject;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.SsoMapping;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.UserSpec;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// `skein user …`
public final class UserCommands {
  static final String PATH = "/skein/v1/users";
  static final Naming NAMING = new Naming(PATH, "Spec.Name");

  private static final String KINDS = "network, secret, config, volume, image, host or port";
  private static final Flag ROLE = Flag.choice("role", "User role", "viewer", "deployer", "admin");
  private static final Flag STACK =
      Flag.list(
          "stack",
          "list",
          "Stack that a deployer can manage or a viewer can see; accepts patterns like"
              + " 'pr-*'");
  private static final Flag SHARE =
      Flag.list(
              "share",
              "list",
              "Grant a deployer access to a shared resource (KIND:NAME); KIND is " + KINDS)
          .reading(UserCommands::share);
  private static final Flag ROUTE_HOST =
      Flag.list(
              "route-host",
              "list",
              "Restrict a deployer's routes to these hosts; accepts patterns like '*.example.com'")
          .reading(host -> host.equals(Routes.ANY_HOST) ? host : RouteCheck.host(host));

  private static final Flag GROUP =
      Flag.list("sso-group", "list", "Allow a single sign-on group to sign in as this user");
  private static final Flag EMAIL =
      Flag.list(
              "sso-email",
              "list",
              "Allow a verified email address or @DOMAIN to sign in as this user")
          .reading(LetterCase::lower);

  private UserCommands() {}

  public static Group group() {
    return new Group(
        "Manage users and role-based access control",
        new Entry("create", "Create a user", UserCommands::create),
        Entry.ls("List users", UserCommands::ls),
        new Entry("update", "Update a user's role, stacks or grants", UserCommands::update),
        Entry.rm("Remove users and their tokens", UserCommands::rm),
        new Entry("whoami", "Show the current user", UserCommands::whoami));
  }

  private static Leaf create() {
    return Leaf.of(
            "[OPTIONS] NAME",
            "Create a user. A viewer has read-only access without secrets, a deployer"
                + " manages stacks, and an admin has full access. Run 'skein token create' to"
                + " give the user a login token.")
        .flags(ROLE, STACK, SHARE, ROUTE_HOST, GROUP, EMAIL)
        .examples(
            "skein user create alice --role viewer",
            "skein user create ci --role deployer --stack shop --share network:database")
        .calls(UserCommands::add);
  }

  private static int add(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (!arguments.has("role")) {
      throw new UsageException("give the user a --role: viewer, deployer or admin");
    }
    var spec =
        UserSpec.newBuilder()
            .setName(arguments.argument(0))
            .setRole(role(arguments))
            .addAllStacks(arguments.texts("stack"))
            .addAllRouteHosts(arguments.texts("route-host"))
            .addAllShares(arguments.all("share", Share.class));
    arguments.texts("sso-group").forEach(group -> spec.getSsoBuilder().addGroups(group));
    arguments.texts("sso-email").forEach(email -> spec.getSsoBuilder().addEmails(email));
    var created = client.post(PATH, spec.build(), CreatedObject.getDefaultInstance());
    context.println(created.getId());
    return ExitCode.SUCCESS;
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List users. Filters: id, name, label.")
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples("skein user ls")
        .readOnly()
        .calls(UserCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var listing = listing(context, client, ListingFlags.target(PATH, arguments));
    return ListingFlags.print(context, arguments, listing);
  }

  static Listing<User> listing(CommandContext context, EngineClient client, String target)
      throws IOException {
    var listing =
        new Listing<User>("ID")
            .column("ID", User::getId)
            .column("Name", user -> user.getSpec().getName())
            .column("Role", user -> HumanUnits.word(user.getSpec().getRole()))
            .column("Stacks", user -> String.join(",", user.getSpec().getStacksList()))
            .column("Shares", user -> text(user.getSpec().getSharesList()))
            .optionalColumn("SSO", user -> text(user.getSpec().getSso()))
            .optionalColumn("Hosts", user -> String.join(",", user.getSpec().getRouteHostsList()))
            .field(
                "CreatedAt", "CREATED", user -> HumanUnits.ago(user.getCreatedAt(), context.now()));
    client.each(target, User.getDefaultInstance(), listing::add);
    return listing.sortBy("Name");
  }

  private static Leaf update() {
    return Leaf.of(
            "[OPTIONS] USER",
            "Update a user's role, stacks or grants. Changes apply immediately and close"
                + " the user's open streams. Changing the role to viewer clears the grants."
                + " Changing it to admin clears both grants and stacks.")
        .flags(
            ROLE,
            STACK.named("stack-add", "Grant access to a stack"),
            STACK.named("stack-rm", "Revoke access to a stack"),
            SHARE.named("share-add", "Grant access to a shared resource (KIND:NAME)"),
            SHARE.named("share-rm", "Revoke access to a shared resource"),
            ROUTE_HOST.named(
                "route-host-add",
                "Add a host that a deployer's routes are restricted to; '*' removes the"
                    + " restriction"),
            ROUTE_HOST.named("route-host-rm", "Remove a route host; existing routes stay"),
            GROUP.named("sso-group-add", "Allow a single sign-on group to sign in as this user"),
            GROUP.named("sso-group-rm", "Remove a group and end its sessions"),
            EMAIL.named(
                "sso-email-add",
                "Allow a verified email address or @DOMAIN to sign in as this user"),
            EMAIL.named("sso-email-rm", "Remove an email address and end its sessions"))
        .naming(NAMING)
        .examples("skein user update ci --stack-add blog --share-rm network:database")
        .calls((context, arguments, client) -> {
          var name = arguments.name(0);
          if (arguments.otherThan(Set.of()) == null) {
            throw new UsageException("say what to change, for example with --role");
          }
          var _ = client.change(() -> replace(client, name, arguments));
          context.println(name);
          return ExitCode.SUCCESS;
        });
  }

  private static Empty replace(EngineClient client, String name, Arguments arguments)
      throws IOException {
    var user = client.get(RequestTarget.of(PATH, name), User.getDefaultInstance());
    var stacks = without(user.getSpec().getStacksList(), arguments, "stack");
    var shares = new ArrayList<>(user.getSpec().getSharesList());
    for (var share : Set.copyOf(arguments.all("share-rm", Share.class))) {
      if (!shares.remove(share)) {
        throw new FailureException(
            "Nothing was changed: " + name + " has no share " + text(List.of(share)));
      }
    }
    var role = arguments.has("role") ? role(arguments) : user.getSpec().getRole();
    if (role != UserRole.USER_ROLE_DEPLOYER) {
      shares.clear();
    }
    if (role == UserRole.USER_ROLE_ADMIN) {
      stacks.clear();
    }
    stacks.addAll(arguments.texts("stack-add"));
    shares.addAll(arguments.all("share-add", Share.class));
    if (stacks.isEmpty() && user.getSpec().getStacksCount() > 0 && !arguments.has("role")) {
      throw new FailureException(
          "Nothing was changed: this is the user's last stack. Remove the user, or add --role"
              + " viewer to let the user see the whole cluster.");
    }
    var spec = user.getSpec().toBuilder().setRole(role).clearStacks().clearShares();
    spec.clearRouteHosts().addAllRouteHosts(routeHosts(user.getSpec(), arguments));
    var sso =
        SsoMapping.newBuilder()
            .addAllGroups(without(spec.getSso().getGroupsList(), arguments, "sso-group"))
            .addAllGroups(arguments.texts("sso-group-add"))
            .addAllEmails(without(spec.getSso().getEmailsList(), arguments, "sso-email"))
            .addAllEmails(arguments.texts("sso-email-add"))
            .build();
    if (!sso.equals(spec.getSso())) {
      spec.setSso(sso);
    }
    var target =
        RequestTarget.of(PATH, user.getId())
            .path("/update")
            .with("version", user.getVersion().getIndex());
    return client.post(
        target, spec.addAllStacks(stacks).addAllShares(shares).build(), Empty.getDefaultInstance());
  }

  private static List<String> routeHosts(UserSpec user, Arguments arguments) throws IOException {
    var hosts = without(user.getRouteHostsList(), arguments, "route-host");
    hosts.addAll(arguments.texts("route-host-add"));
    if (hosts.isEmpty() && user.getRouteHostsCount() > 0) {
      throw new FailureException(
          "Nothing was changed: this is the user's last route host. Add another one, or allow all"
              + " hosts with --route-host-add '*'.");
    }
    return hosts;
  }

  /// Applies `--NOUN-rm`. A misspelled name must not look like a right that was taken away.
  private static List<String> without(List<String> present, Arguments arguments, String noun)
      throws IOException {
    var left = new ArrayList<>(present);
    for (var each : Set.copyOf(arguments.texts(noun + "-rm"))) {
      if (!left.remove(each)) {
        throw new FailureException(
            "Nothing was changed: " + arguments.name(0) + " has no " + noun + " " + each);
      }
    }
    return left;
  }

  private static String text(SsoMapping sso) {
    return Stream.concat(sso.getGroupsList().stream(), sso.getEmailsList().stream())
        .collect(Collectors.joining(","));
  }

  private static Leaf rm() {
    return Leaf.of(
            "USER [USER...]", "Remove users and immediately revoke their tokens and sessions.")
        .naming(NAMING)
        .examples("skein user rm alice")
        .calls(ForEachArgument.removing(PATH));
  }

  private static Leaf whoami() {
    return Leaf.of("[OPTIONS]", "Show your user name and permissions.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only the name"))
        .examples("skein user whoami", "skein user whoami --format '{{.Role}}'")
        .calls((context, arguments, client) -> {
          var me = client.get("/skein/v1/whoami", Principal.getDefaultInstance());
          var listing =
              new Listing<Principal>("Name")
                  .column("Name", Principal::getUser)
                  .column("Role", each -> HumanUnits.word(each.getRole()))
                  .column("Stacks", each -> String.join(",", each.getStacksList()))
                  .column("Shares", each -> text(each.getSharesList()))
                  .column("Token", Principal::getTokenId)
                  .optionalColumn("Person", Principal::getPerson)
                  .optionalColumn("Hosts", each -> String.join(",", each.getRouteHostsList()));
          return ListingFlags.print(context, arguments, listing.addAll(List.of(me)));
        });
  }

  private static UserRole role(Arguments arguments) {
    return UserRole.valueOf("USER_ROLE_" + LetterCase.upper(arguments.text("role", "")));
  }

  private static Share share(String text) {
    var parts = text.split(":", 2);
    for (var kind : ShareKind.values()) {
      var isKind = kind != ShareKind.SHARE_KIND_UNSPECIFIED && kind != ShareKind.UNRECOGNIZED;
      if (isKind && parts.length == 2 && HumanUnits.word(kind).equals(parts[0])) {
        return Share.newBuilder().setKind(kind).setName(parts[1]).build();
      }
    }
    throw new IllegalArgumentException("use KIND:NAME, where KIND is " + KINDS);
  }

  private static String text(List<Share> shares) {
    return shares.stream()
        .map(share -> HumanUnits.word(share.getKind()) + ":" + share.getName())
        .collect(Collectors.joining(","));
  }
}
