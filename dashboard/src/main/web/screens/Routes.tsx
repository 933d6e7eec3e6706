import type { VNode } from "preact";
import { useContext } from "preact/hooks";
import { Caller, useWatch } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { href, useParam } from "../router";
import { capital, number } from "../text/format";
import { stopsRoute } from "../text/problems";
import { prose } from "../text/prose";
import { addressOf } from "../text/requests";
import { Card, Command, Empty, Loaded, Page } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
import { Age, Status } from "../ui/Status";
import { FirstRows, Named, Search } from "../ui/Table";

export function Routes(): VNode {
  const live = useWatch("/skein/v1/routes", {}, { everySeconds: 2 });
  const search = useParam("search").toLowerCase();
  const matches = ({ URL, ServiceName }: Schema["RouteSummary"]): boolean =>
    `${URL} ${ServiceName}`.toLowerCase().includes(search);
  return (
    <Page title="Routes" about="Host names that the nodes serve, and their certificates.">
      <div class="tools">
        <Search label="Search routes" />
      </div>
      <Loaded live={live}>
        {({ Routes = [] }) => <RouteTable routes={Routes.filter(matches)} isSearched={search !== ""} />}
      </Loaded>
      <OpenAddresses />
    </Page>
  );
}

function OpenAddresses(): VNode | null {
  const rows = useWatch("/skein/v1/exposure", {}, { everySeconds: 5 }).data?.Addresses ?? [];
  return rows.length === 0 ? null : (
    <Card title="Public endpoints" aside={<span class="faint">No authentication or IP allow-list</span>}>
      <FirstRows
        rows={rows}
        keyOf={({ Address, Service }) => `${Address} ${Service}`}
        columns={[
          { title: "Endpoint", cell: ({ Address = "", Remark }) => <Named name={Address} below={Remark} /> },
          { title: "Kind", style: "wide", cell: ({ Kind = "" }) => capital(Kind) },
          { title: "Service", cell: ({ Service = "" }) => <a href={href(["services", Service])}>{Service}</a> },
        ]}
      />
    </Card>
  );
}

export function RouteTable({ routes, isSearched }: { routes: Schema["RouteSummary"][]; isSearched?: boolean }): VNode {
  if (routes.length === 0) {
    return (
      <div class="card">
        <Empty>
          {isSearched
            ? "No routes match."
            : "There are no routes. A route gives a service a host name and a certificate."}
          {!isSearched && <Command text="skein service update --route-add shop.example.com web" />}
        </Empty>
      </div>
    );
  }
  // A problem of a service or a node concerns all of its routes.
  const problems = new Map(routes.flatMap(({ Problems = [] }) => Problems).map((problem) => [problem.ID, problem]));
  return (
    <>
      <WhatIsWrong problems={[...problems.values()]} />
      <Addresses routes={routes} />
      <Failures routes={routes} />
    </>
  );
}

function conditionOf(route: Schema["RouteSummary"]): Condition {
  const { HealthyReplicas: healthy = 0, WantedReplicas: wanted = 0, Problems = [], Unanswered } = route;
  if (route.Redirect && Problems.length === 0) return Unanswered ? "failing" : "healthy";
  if (wanted === 0 && !route.Redirect) return "idle";
  if (Problems.length > 0) return stopsRoute(Problems) ? "failing" : "degraded";
  if (route.Maintenance) return "idle";
  return healthy >= wanted && !Unanswered ? "healthy" : "changing";
}

function replicasOf(route: Schema["RouteSummary"]): string {
  const count = `${route.HealthyReplicas ?? 0}/${route.WantedReplicas ?? 0}`;
  if (route.Redirect) return `Redirect to ${route.Redirect}`;
  return route.Maintenance ? `${count}, maintenance` : count;
}

function Addresses({ routes }: { routes: Schema["RouteSummary"][] }): VNode {
  return (
    <div class="card">
      <FirstRows
        rows={routes}
        keyOf={(row) => `${row.URL} ${row.ServiceID}`}
        columns={[
          {
            title: "Address",
            cell: (row) => (
              <>
                <Address url={row.URL ?? ""} />
                <RequestsLink route={row} />
              </>
            ),
          },
          {
            title: "Service",
            style: "wide",
            cell: ({ ServiceID, ServiceName = "" }) =>
              ServiceID ? <a href={href(["services", ServiceName])}>{ServiceName}</a> : ServiceName,
          },
          { title: "Access control", cell: ({ Guards = [] }) => capital(Guards.join(", ") || "none") },
          {
            title: "Replicas",
            cell: (route) => (
              <>
                <Status condition={conditionOf(route)} text={replicasOf(route)} />
                {route.Unanswered && !route.Problems?.length && <small>{prose(route.Unanswered)}</small>}
              </>
            ),
          },
          {
            title: "Certificate",
            cell: ({ Certificate = "", Problem, Problems = [] }) => (
              <>
                {Problem ? <Status condition="degraded" text={prose(Certificate)} /> : prose(Certificate)}
                {Problem && !Problems.some(({ Type }) => Type === "route-certificate") && (
                  <small>{prose(Problem)}</small>
                )}
              </>
            ),
          },
        ]}
      />
    </div>
  );
}

function Failures({ routes }: { routes: Schema["RouteSummary"][] }): VNode | null {
  const rows = routes.flatMap(({ URL, Failures = [] }) => Failures.map((failure) => ({ URL, ...failure })));
  return rows.length === 0 ? null : (
    <Card title="Failed requests" aside={<span class="faint">502, 503 and 504 in the last ten minutes</span>}>
      <FirstRows
        rows={rows}
        keyOf={({ URL, Status, Cause }) => `${URL} ${Status} ${Cause}`}
        columns={[
          {
            title: "Cause",
            cell: ({ URL, Cause = "", Detail }) => <Named name={capital(Detail || Cause)} below={URL} />,
          },
          { title: "Status", style: "number", cell: ({ Status }) => Status },
          { title: "Requests", style: "number", cell: ({ Count = 0 }) => number(Count) },
          { title: "Node", style: "wide", cell: ({ Node }) => Node },
          { title: "Latest", style: "number wide", cell: ({ Time }) => <Age time={Time} /> },
        ]}
      />
    </Card>
  );
}

function RequestsLink({ route }: { route: Schema["RouteSummary"] }): VNode | null {
  const role = useContext(Caller)?.Role;
  const address = addressOf(route);
  if (route.NoRequestLog) return <small>Requests are not logged</small>;
  return route.ServiceID && (role === "admin" || role === "deployer") ? (
    <small>
      <a href={href(["routes", address])} aria-label={`Requests of ${address}`}>
        Requests
      </a>
    </small>
  ) : null;
}

function Address({ url }: { url: string }): VNode {
  return /^https?:\/\/[^*]+$/.test(url) ? (
    <a class="name" href={url} target="_blank" rel="noreferrer">
      {url}
    </a>
  ) : (
    <span class="name">{url}</span>
  );
}
