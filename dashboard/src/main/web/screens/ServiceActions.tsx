import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command, count } from "../text/format";
import { Action, AsOpened, Field, Form, Warnings } from "../ui/Action";
import { Differences } from "../ui/Lists";
import { Resume, StopStart } from "./StopStart";

type Row = Schema["ServiceRow"];
type View = Schema["ServiceView"];

/** A leader of the previous release gives no version. */
const versionOf = (shown: View): number | undefined => shown.SpecIndex || undefined;

const change = (service: Row, body: Partial<Schema["ServiceChange"]>, shown?: View) =>
  call("post", "/skein/v1/services/{id}/change", { id: service.ID, version: shown && versionOf(shown) }, body);

export function ServiceActions({ view, service }: { view: View; service: Row }): VNode {
  const { ID: id, Name } = service;
  const promote = async (shown: View) => {
    const version = versionOf(shown) ?? (await call("get", "/services/{id}", { id })).Version?.Index;
    return call("post", "/skein/v1/services/{id}/promote", { id, version });
  };
  return (
    <>
      <Action label="Promote" kind="primary" isOffered={view.CanPromote}>
        <AsOpened data={view}>
          {(shown) => (
            <Form
              title={`Promote the canary of ${Name}?`}
              command={command("service", "promote", Name)}
              run={() => promote(shown)}
              done={`Resumed the update of ${Name}.`}
            >
              <p>The update continues with the remaining tasks.</p>
            </Form>
          )}
        </AsOpened>
      </Action>
      <Action label="Scale" isOffered={view.Replicas !== undefined}>
        <AsOpened data={view}>{(shown) => <Scale service={service} shown={shown} />}</AsOpened>
      </Action>
      <Action label="Run now" isOffered={service.Job && !service.Stopped && !service.ScheduledOnly}>
        <Form
          title={`Run ${Name} now?`}
          command={command("service", "update", "--force", Name)}
          run={() => change(service, { Restart: true })}
          done={`Started ${Name}.`}
        >
          <p>This starts a new run of the job. Its settings {service.Manual ? "" : "and schedule "}don't change.</p>
          <Warnings
            texts={service.RunningTasks > 0 ? ["The job is running, and the new run may stop its tasks."] : []}
          />
        </Form>
      </Action>
      <Resume job={service} />
      <StopStart noun="service" name={Name} services={[service]} />
      <Action label="Restart" isOffered={!service.Job && !service.Stopped}>
        <Form
          title={`Restart ${Name}?`}
          command={command("service", "update", "--force", Name)}
          run={() => change(service, { Restart: true })}
          done={`${Name} is restarting.`}
        >
          <p>Skein replaces every task in a rolling restart, using the update settings of the service.</p>
        </Form>
      </Action>
      <Action label="Change image" isOffered={view.HasImage}>
        <AsOpened data={view}>{(shown) => <Image service={service} shown={shown} />}</AsOpened>
      </Action>
      <Action label="Roll back" isOffered={view.CanRollBack}>
        <AsOpened data={view}>
          {(shown) => (
            <Form
              title={`Roll ${Name} back?`}
              command={command("service", "rollback", Name)}
              run={() => change(service, { RollBack: true }, shown)}
              done={`${Name} is rolling back.`}
            >
              <p>
                The service returns to its previous settings. It keeps its protections, such as a route's password or a
                backup schedule, even if they are listed below.
              </p>
              <Differences
                changes={shown.Changes.map((field) => ({ ...field, Before: field.After, After: field.Before }))}
              />
            </Form>
          )}
        </AsOpened>
      </Action>
      <Action label="Remove" kind="danger">
        <Form
          title={`Remove ${Name}?`}
          command={command("service", "rm", Name)}
          confirm={Name}
          run={() => call("delete", "/services/{id}", { id })}
          leavesFor={href(["services"])}
          done={`Removed ${Name}.`}
        >
          <p>
            This stops all tasks and deletes the service. Its volumes are kept, and its logs remain available for a
            limited time.
          </p>
        </Form>
      </Action>
    </>
  );
}

function StackNote({ service }: { service: Row }): VNode | null {
  return service.Stack ? (
    <p class="faint">The next deployment of {service.Stack} applies the settings in its Compose file.</p>
  ) : null;
}

function Scale({ service, shown }: { service: Row; shown: View }): VNode {
  const replicas = shown.Replicas ?? 0;
  const [wanted, setWanted] = useState(String(replicas));
  return (
    <Form
      title={`Scale ${service.Name}`}
      command={command("service", "scale", `${service.Name}=${Number(wanted)}`)}
      run={() => change(service, { Replicas: Number(wanted) }, shown)}
      done={`Scaled ${service.Name} to ${count(Number(wanted), "replica")}.`}
    >
      <Field label="Replicas" type="number" value={wanted} onChange={setWanted} />
      <Warnings texts={wanted === "0" && replicas > 0 ? ["With no replicas, the service stops responding."] : []} />
      <StackNote service={service} />
    </Form>
  );
}

function Image({ service, shown }: { service: Row; shown: View }): VNode {
  const [typed, setTyped] = useState(service.Image);
  const image = typed.trim();
  return (
    <Form
      title={`Change the image of ${service.Name}`}
      command={command("service", "update", "--image", image, service.Name)}
      run={() =>
        call("post", "/skein/v1/services/{id}/edit", { id: service.ID }, { Image: image, SeenIndex: versionOf(shown) })
      }
      done={`${service.Name} is set to ${image}.`}
    >
      <Field
        label="Image"
        value={typed}
        onChange={setTyped}
        hint="Keep the same tag to update to the latest image with that tag."
      />
      <StackNote service={service} />
    </Form>
  );
}
