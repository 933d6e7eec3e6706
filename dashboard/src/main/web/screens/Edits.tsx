// Changes to a service's variables, limits and routes, and to a secret.
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, type Failure } from "../api/calls";
import type { Live } from "../api/hooks";
import type { Schema } from "../api/types";
import {
  composeLines,
  type Edit,
  exactSize,
  flagsOf,
  nameInFile,
  olderKeysOf,
  RESOURCES,
  routeEdit,
} from "../text/compose";
import { command } from "../text/format";
import { Action, Field, Form, Warnings } from "../ui/Action";
import { StackChanges } from "../ui/Lists";
import { Command, Loaded } from "../ui/Page";
import { Review } from "../ui/Review";

type Row = Schema["ServiceRow"];
type Answer = Schema["DeployStackResponse"];
type Task = NonNullable<Schema["ServiceSpec"]["TaskTemplate"]>;

/** A message from the page may have 256 KiB, and carries the value in base64. */
const SECRET_BYTES_MAX = 128 * 1024;
const NEW = "(new variable)";

const isEmpty = ({ Changes }: Answer): boolean => !Changes?.length;

export function SettingEdits({ view, service }: { view: Schema["ServiceView"]; service: Row }): VNode {
  const facts = (name: string): string[] => view.Facts.find(({ Name }) => Name === name)?.Values ?? [];
  const hasSecrets = facts("Secrets").length + facts("Secret env").length > 0;
  const edits: [string, boolean, (task: Task) => VNode][] = [
    ["Set environment variable", true, (task) => <SetVariable service={service} task={task} shown={facts("Env")} />],
    [
      "Remove environment variable",
      facts("Env").length > 0,
      (task) => <RemoveVariable service={service} task={task} />,
    ],
    ["Change a secret", hasSecrets, (task) => <SecretOfService task={task} />],
    ["Change limits", true, (task) => <Limits service={service} task={task} />],
  ];
  return (
    <div class="tools">
      {edits.map(([label, isOffered, form]) => (
        <Action key={label} label={label} isOffered={isOffered}>
          <WithTask id={service.ID} title={label} form={form} />
        </Action>
      ))}
    </div>
  );
}

/** Reads the service's settings once, when the dialog opens. */
function WithTask({ id, title, form }: { id: string; title: string; form(task: Task): VNode }): VNode {
  const [live, setLive] = useState<Live<Task>>({});
  useEffect(() => {
    call("get", "/services/{id}", { id }).then(
      ({ Spec }) => setLive({ data: Spec?.TaskTemplate ?? {} }),
      (failure: Failure) => setLive({ failure }),
    );
  }, []);
  return live.data ? (
    form(live.data)
  ) : (
    <Form title={title}>
      <Loaded live={live}>{() => null}</Loaded>
    </Form>
  );
}

/** The leader's dry run. In a stack, the children say what a deployment does to the change. */
function Difference(props: { answer: Answer; stack: string; children: ComponentChildren }): VNode {
  const { Changes = [], Revision } = props.answer;
  return (
    <>
      <StackChanges changes={Changes} />
      <Warnings texts={props.answer.Warnings ?? []} />
      {props.stack && Changes.length > 0 && (
        <>
          {Revision ? <p>{`This becomes revision ${Revision} of ${props.stack}.`}</p> : null}
          {props.children}
        </>
      )}
    </>
  );
}

interface ServiceEditProps {
  title: string;
  service: Row;
  edit: Edit;
  /** All routes after the edit, if it changes any. */
  routes?: string[];
  children: ComponentChildren;
}

function ServiceEdit({ title, service: { ID, Name, Stack }, edit, routes, children }: ServiceEditProps): VNode {
  const ask = (more: Edit) => call("post", "/skein/v1/services/{id}/edit", { id: ID }, { ...edit, ...more });
  const lines = composeLines(Stack, Name, edit, routes);
  const replaced = routes ? "routes" : olderKeysOf(edit).join(" or ");
  return (
    <Review
      title={title}
      command={flagsOf(edit).length > 0 ? command("service", "update", ...flagsOf(edit), Name) : undefined}
      preview={() => ask({ DryRun: true })}
      isEmpty={isEmpty}
      losses={({ Losses }) => Losses}
      show={(answer) => (
        // Docker's client knows no routes, and its deployments keep them.
        <Difference answer={answer} stack={routes && !answer.Revision ? "" : Stack}>
          <p>
            <strong>
              The next deployment of {Stack} {routes ? "can undo" : "undoes"} this change
            </strong>
            , unless you also make it in the Compose file.
          </p>
          {lines ? (
            <div class="same lines">
              <span>
                Add these lines to the Compose file
                {replaced && `, replacing any existing ${replaced} setting of the service`}
              </span>
              <Command text={lines} label="the lines" />
            </div>
          ) : (
            <p>
              Remove the variable from the <code>environment</code> or the <code>env_file</code> of{" "}
              {nameInFile(Stack, Name)}.
            </p>
          )}
        </Difference>
      )}
      run={({ SeenIndex }) => ask({ SeenIndex }).then(() => null)}
      done={`Changed ${Name}.`}
    >
      {children}
    </Review>
  );
}

function variablesOf(task: Task): Map<string, string> {
  const split = (text: string): [string, string] => [text.split("=")[0] ?? "", text.replace(/^[^=]*=?/, "")];
  return new Map((task.ContainerSpec?.Env ?? []).map(split).sort());
}

/** A value that the service's settings hide is not filled in. */
function SetVariable({ service, task, shown }: { service: Row; task: Task; shown: string[] }): VNode {
  const variables = variablesOf(task);
  const isHidden = (name: string): boolean =>
    name !== NEW && !shown.some((fact) => fact.startsWith(`${name}: `) && fact !== `${name}: (hidden)`);
  const [chosen, setChosen] = useState(NEW);
  const [typed, setTyped] = useState("");
  const [value, setValue] = useState("");
  const choose = (name: string): void => {
    setChosen(name);
    // The managers store a value's braces in this form, so that it is no template.
    setValue(isHidden(name) ? "" : (variables.get(name) ?? "").replaceAll('{{"{{"}}', "{{"));
  };
  return (
    <ServiceEdit
      title={`Set an environment variable for ${service.Name}`}
      service={service}
      edit={{ SetVariables: { [chosen === NEW ? typed.trim() : chosen]: value } }}
    >
      {variables.size > 0 && (
        <Field label="Variable" value={chosen} onChange={choose} options={[NEW, ...variables.keys()]} />
      )}
      {chosen === NEW && <Field label="Name" value={typed} onChange={setTyped} />}
      <Field
        label="Value"
        type="lines"
        value={value}
        onChange={setValue}
        isOptional={!isHidden(chosen)}
        hint={isHidden(chosen) ? "The current value is hidden." : "Enter the value without quotes."}
      />
    </ServiceEdit>
  );
}

function RemoveVariable({ service, task }: { service: Row; task: Task }): VNode {
  const names = [...variablesOf(task).keys()];
  const [name, setName] = useState(names[0] ?? "");
  return (
    <ServiceEdit
      title={`Remove an environment variable from ${service.Name}`}
      service={service}
      edit={{ RemoveVariables: [name] }}
    >
      <Field label="Variable" value={name} onChange={setName} options={names} />
    </ServiceEdit>
  );
}

function Limits({ service, task }: { service: Row; task: Task }): VNode {
  const { Limits: limits, Reservations: reserved } = task.Resources ?? {};
  const cpus = (nanos?: number): string => (nanos ? String(nanos / 1e9) : "");
  const size = (bytes?: number): string => (bytes ? exactSize(bytes) : "");
  const present = {
    LimitCPU: cpus(limits?.NanoCPUs),
    LimitMemory: size(limits?.MemoryBytes),
    LimitPids: limits?.Pids ? String(limits.Pids) : "",
    ReserveCPU: cpus(reserved?.NanoCPUs),
    ReserveMemory: size(reserved?.MemoryBytes),
  };
  const [typed, setTyped] = useState(present);
  const changed = RESOURCES.filter(({ field }) => typed[field].trim() !== present[field]).map(({ field }) => [
    field,
    field === "LimitPids" ? Number(typed[field]) : typed[field].trim() || "0",
  ]);
  return (
    <ServiceEdit title={`Change the limits of ${service.Name}`} service={service} edit={Object.fromEntries(changed)}>
      <p class="faint">
        These values apply per task. For example, enter 0.5 for CPUs or 512m for memory. Leave a field empty to unset
        it.
      </p>
      {RESOURCES.map(({ field, label }) => (
        <Field
          key={field}
          label={label}
          type={field === "LimitPids" ? "number" : undefined}
          value={typed[field]}
          onChange={(text) => setTyped((others) => ({ ...others, [field]: text }))}
          isOptional
        />
      ))}
    </ServiceEdit>
  );
}

export function RouteEdit({ view, service }: { view: Schema["ServiceView"]; service: Row }): VNode {
  return (
    <div class="tools">
      <Action label="Change routes">
        <RouteLines service={service} texts={view.RouteTexts} hasOthers={view.Routes.length > view.RouteTexts.length} />
      </Action>
    </div>
  );
}

function RouteLines({ service, texts, hasOthers }: { service: Row; texts: string[]; hasOthers: boolean }): VNode {
  // Only what the user changes is sent, so that somebody else's change to another route stays.
  const [present] = useState(texts);
  const [typed, setTyped] = useState(present.join("\n"));
  const routes = typed
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
  return (
    <ServiceEdit
      title={`Change the routes of ${service.Name}`}
      service={service}
      edit={routeEdit(present, routes)}
      routes={routes}
    >
      <Field
        label="Routes"
        type="lines"
        value={typed}
        onChange={setTyped}
        isOptional
        hint={`One route per line, such as shop.example.com:8080,hsts. Deleting a line removes its route.${hasOthers ? " Routes defined by labels are not listed." : ""}`}
      />
    </ServiceEdit>
  );
}

function SecretOfService({ task }: { task: Task }): VNode {
  const references = [...(task.ContainerSpec?.Secrets ?? []), ...(task.ContainerSpec?.SecretEnv ?? [])];
  const names = [...new Set(references.map(({ SecretName = "" }) => SecretName))];
  const [name, setName] = useState(names[0] ?? "");
  return (
    <SecretEdit name={name}>
      {names.length > 1 && <Field label="Secret" value={name} onChange={setName} options={names} />}
    </SecretEdit>
  );
}

export function SecretEdit({ name, children }: { name: string; children?: ComponentChildren }): VNode {
  const [value, setValue] = useState("");
  const ask = (more: { DryRun?: boolean; SeenIndex?: number }) => {
    const bytes = new TextEncoder().encode(value);
    if (bytes.length > SECRET_BYTES_MAX)
      throw new Error("the dashboard accepts at most 128 KiB: use skein secret update");
    const Data = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    return call("post", "/skein/v1/secrets/{id}/edit", { id: name }, { Data, ...more });
  };
  const preview = async () => {
    const [answer, { Spec }] = await Promise.all([ask({ DryRun: true }), call("get", "/secrets/{id}", { id: name })]);
    return { ...answer, stack: Spec?.Labels?.["com.docker.stack.namespace"] ?? "", isGenerated: Spec?.Generate };
  };
  return (
    <Review
      title={`Change the secret ${name}`}
      command={command("secret", "update", name, "FILE")}
      preview={preview}
      isEmpty={(answer) => isEmpty(answer)}
      losses={({ Losses }) => Losses}
      show={(answer) => (
        <Difference answer={answer} stack={answer.stack}>
          {answer.isGenerated ? (
            <p>
              This secret was generated. Deployments keep the new value, and the Compose file needs no change. A
              database that has stored the old value as its password keeps it until you change it there too.
            </p>
          ) : (
            <>
              <p>
                Deployments keep the new value until the Compose file supplies another new one. Also save it in the file
                or environment variable that <code>secrets.{nameInFile(answer.stack, name)}</code> refers to.
              </p>
              <p>
                If that variable shows a SKEIN_HIDDEN placeholder, <em>Deploy a file</em> keeps the new value as long as
                you leave the placeholder.
              </p>
            </>
          )}
        </Difference>
      )}
      run={({ SeenIndex }) => ask({ SeenIndex }).then(() => null)}
      done={`The secret ${name} has a new version.`}
    >
      {children}
      <Field
        label="New value"
        type="lines"
        value={value}
        onChange={setValue}
        hint="The value is stored exactly as typed, including any trailing newline, and is never shown again."
      />
    </Review>
  );
}
