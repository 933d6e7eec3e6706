// The frame around the screens: navigation, the caller, and the state of the connection.
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { connect, type Link } from "./api/connection";
import { Caller, useLink, useRights, useWatch } from "./api/hooks";
import { logOut } from "./api/session";
import { href, usePlace } from "./router";
import { Alerts } from "./screens/Alerts";
import { Audit } from "./screens/Audit";
import { Capacity } from "./screens/Capacity";
import { CommandLogin } from "./screens/CommandLogin";
import { Exercises } from "./screens/Exercises";
import { Login } from "./screens/Login";
import { NodeScreen } from "./screens/Node";
import { Nodes } from "./screens/Nodes";
import { NoQuorum } from "./screens/NoQuorum";
import { Overview } from "./screens/Overview";
import { Requests } from "./screens/Requests";
import { Resources } from "./screens/Resources";
import { Routes } from "./screens/Routes";
import { Service } from "./screens/Service";
import { Services } from "./screens/Services";
import { Stack } from "./screens/Stack";
import { Stacks } from "./screens/Stacks";
import { Users } from "./screens/Users";
import { Volumes } from "./screens/Volumes";
import { capital, clock, sentence } from "./text/format";
import { Icon, type IconName } from "./ui/Icon";
import { Empty, Notice, Page } from "./ui/Page";
import { ThemeSwitch } from "./ui/Theme";
import { Toast } from "./ui/Toast";

export function App(): VNode {
  const link = useLink();
  if (link.state === "out") return <Login reason={link.reason} />;
  if (link.state === "connecting" || link.caller === undefined) {
    return (
      <main class="door">
        <h1>Skein</h1>
        <p role="status">Connecting to a manager…</p>
        {link.state === "lost" && (
          <p>
            {sentence(link.reason)} If this continues, check that the daemon is running on the manager, and that any
            reverse proxy forwards WebSockets. Without a quorum, an admin can run <code>skein dashboard</code> on the
            manager.
          </p>
        )}
      </main>
    );
  }
  return (
    <Caller.Provider value={link.caller}>
      <Shell link={link} user={link.caller.Person || (link.caller.User ?? "")} rights={link.caller.Role ?? ""} />
    </Caller.Provider>
  );
}

function Shell({ link, user, rights }: { link: Link; user: string; rights: string }): VNode {
  const { parts } = usePlace();
  const [section = "", name] = parts;
  const path = parts.join("/");
  const main = useRef<HTMLElement>(null);
  const shown = useRef(path);
  useEffect(() => {
    if (shown.current === path) return;
    shown.current = path;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  const cutOff = useCutOffManager(link);
  const leave = (): void => {
    logOut().then(
      () => connect(),
      (failure: Error) =>
        connect(`you are logged out in this browser, but the session could not be revoked: ${failure.message}`),
    );
  };
  return (
    <div class="shell">
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header class="side">
        <a class="brand" href="#/">
          <img src="icon.svg" alt="" width="22" height="22" />
          Skein
        </a>
        <Navigation section={section} />
        <div class="caller">
          <p>
            <strong title={user}>{user}</strong>
            <span>{link.state === "open" ? `${capital(rights)}, via ${link.node}` : "Not connected"}</span>
          </p>
          <ThemeSwitch />
          <button type="button" class="plain" aria-label="Log out" title="Log out" onClick={leave}>
            <Icon name="leave" />
          </button>
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        {link.state === "lost" && (
          <Notice condition="degraded" isSticky>
            <strong>This data is stale.</strong> The connection to the manager was lost at {clock(link.since)}.{" "}
            {sentence(link.reason)} Reconnecting…
          </Notice>
        )}
        {cutOff && section !== "exercises" ? (
          <NoQuorum manager={cutOff} />
        ) : (
          <Screen key={path} section={section} name={name} />
        )}
      </main>
      <Toast />
    </div>
  );
}

/** A tab that has had a leader waits this long for an election before it gives up its screen. */
const ELECTION_MS = 5000;

/** The name of the tab's manager while that hears no leader. */
function useCutOffManager(link: Link): string | undefined {
  const manager = link.state === "open" && link.isLeaderless ? link.node : undefined;
  const [cutOff, setCutOff] = useState(manager);
  useEffect(() => {
    if (link.state !== "open") return;
    const timer = setTimeout(() => setCutOff(manager), manager ? ELECTION_MS : 0);
    return () => clearTimeout(timer);
  }, [link.state, manager]);
  return cutOff;
}

function Navigation({ section }: { section: string }): VNode {
  const { isAdmin, seesAll } = useRights();
  const lab = useWatch("/skein/v1/lab", {}, { everySeconds: 600, when: isAdmin });
  const entries: [string, IconName, boolean][] = [
    ["", "overview", true],
    ["alerts", "alert", true],
    ["stacks", "stack", true],
    ["services", "service", true],
    ["routes", "route", true],
    ["nodes", "node", true],
    ["volumes", "volume", seesAll],
    ["capacity", "capacity", seesAll],
    ["resources", "resource", true],
    ["users", "user", isAdmin],
    ["audit", "audit", isAdmin],
    ["exercises", "exercise", lab.data !== undefined],
  ];
  return (
    <nav aria-label="Screens">
      {entries
        .filter(([, , isOffered]) => isOffered)
        .map(([path, icon]) => (
          <a key={path} href={href(path ? [path] : [])} aria-current={path === section ? "page" : undefined}>
            <Icon name={icon} />
            {capital(path || "overview")}
          </a>
        ))}
    </nav>
  );
}

function Screen({ section, name }: { section: string; name?: string }): VNode {
  switch (section) {
    case "":
      return <Overview />;
    case "alerts":
      return <Alerts />;
    case "stacks":
      return name ? <Stack name={name} /> : <Stacks />;
    case "services":
      return name ? <Service name={name} /> : <Services />;
    case "nodes":
      return name ? <NodeScreen name={name} /> : <Nodes />;
    case "routes":
      return name ? <Requests route={name} /> : <Routes />;
    case "volumes":
      return <Volumes />;
    case "capacity":
      return <Capacity />;
    case "resources":
      return <Resources />;
    case "users":
      return <Users />;
    case "audit":
      return <Audit />;
    case "login":
      return <CommandLogin />;
    case "exercises":
      return <Exercises />;
    default:
      return (
        <Page title="Page not found">
          <Empty>
            Check the URL, or go to the <a href="#/">overview</a>.
          </Empty>
        </Page>
      );
  }
}
