import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { href } from "../router";
import { command, count } from "../text/format";
import { Action, AsOpened, Field, Form, Warnings } from "../ui/Action";
import { Loaded } from "../ui/Page";
import { Status } from "../ui/Status";
import { Named, Table } from "../ui/Table";

type Node = Schema["NodeRow"];

const change = (node: Node, body: Partial<Schema["NodeChange"]>, version?: number) =>
  call("post", "/skein/v1/nodes/{id}/change", { id: node.ID, version }, body);

export function NodeActions({ node, version }: { node: Node; version?: number }): VNode {
  const { ID: id, Name, Role, State, Availability } = node;
  return (
    <>
      <Action label="Activate" kind="primary" isOffered={Availability !== "active"}>
        <Form
          title={`Activate ${Name}?`}
          command={command("node", "update", "--availability", "active", Name)}
          run={() => change(node, { Availability: "active" })}
          done={`${Name} is active.`}
        >
          <p>
            The node will accept new tasks. Running tasks stay where they are, until “skein swarm rebalance” moves them.
          </p>
        </Form>
      </Action>
      <Action label="Drain" isOffered={Availability !== "drain"}>
        <AsOpened data={version}>{(shown) => <Drain node={node} version={shown} />}</AsOpened>
      </Action>
      <Action label="Promote" isOffered={Role === "worker"}>
        <Form
          title={`Promote ${Name}?`}
          command={command("node", "promote", Name)}
          run={() => change(node, { Role: "manager" })}
          done={`Promoting ${Name} to manager.`}
        >
          <p>
            As a manager, the node stores the full cluster state, including secrets, and counts toward the quorum. Keep
            the number of managers odd.
          </p>
        </Form>
      </Action>
      <Action label="Make leader" isOffered={Role === "manager"}>
        <Form
          title={`Make ${Name} the leader?`}
          command={command("node", "lead", Name)}
          run={() => call("post", "/skein/v1/nodes/{id}/lead", { id })}
          done={`${Name} is now the leader.`}
        >
          <p>Changes to the cluster pause briefly. Tasks keep running.</p>
        </Form>
      </Action>
      <Action label="Demote" kind="danger" isOffered={Role !== "worker"}>
        <Form
          title={`Demote ${Name}?`}
          command={command("node", "demote", Name)}
          run={() => change(node, { Role: "worker" })}
          done={`Demoting ${Name} to worker.`}
        >
          <p>With fewer managers, the cluster may tolerate fewer failures. The node stops serving the dashboard.</p>
        </Form>
      </Action>
      <Action label="Remove" kind="danger" isOffered={Role === "worker" && State === "down"}>
        <Form
          title={`Remove ${Name}?`}
          command={command("node", "rm", Name)}
          confirm={Name}
          run={() => call("delete", "/nodes/{id}", { id })}
          leavesFor={href(["nodes"])}
          done={`Removed ${Name}.`}
        >
          <p>To use this node later, you must join it to the cluster again.</p>
        </Form>
      </Action>
    </>
  );
}

function Drain({ node, version }: { node: Node; version?: number }): VNode {
  const [volumes, setVolumes] = useState("Stay on the node");
  const moveVolumes = volumes !== "Stay on the node";
  const live = useWatch("/skein/v1/views/nodes/{id}/drain", { id: node.ID, moveVolumes }, { everySeconds: 5 });
  return (
    <Form
      title={`Drain ${node.Name}?`}
      command={command("node", "update", "--availability", "drain", moveVolumes && "--move-volumes", node.Name)}
      run={() => change(node, { Availability: "drain", MoveVolumes: moveVolumes }, version)}
      done={`${node.Name} is draining.`}
    >
      <Field
        label="Volumes"
        value={volumes}
        onChange={setVolumes}
        options={["Stay on the node", "Move with their replicas"]}
      />
      <Loaded live={live}>
        {({ Steps, Total, Warnings: warnings }) => (
          <>
            <p>
              {Total === 0
                ? "No tasks are running on this node. Draining it prevents new tasks from being scheduled here."
                : `${count(Total, "task")} will be removed from the node:`}
            </p>
            <Warnings texts={warnings} />
            {Total > 0 && (
              // biome-ignore lint/a11y/noNoninteractiveTabindex: The keyboard must be able to scroll it.
              <div class="card preview" tabIndex={0}>
                <Table
                  rows={Steps}
                  keyOf={(_, index) => index}
                  columns={[
                    { title: "Task", cell: (step) => <Named name={step.Task} below={step.Remark} /> },
                    {
                      title: "Outcome",
                      cell: ({ Condition, To }) => (
                        <Status condition={Condition} text={To ? `moves to ${To}` : "stops"} />
                      ),
                    },
                  ]}
                />
              </div>
            )}
          </>
        )}
      </Loaded>
    </Form>
  );
}

export function LabelActions({ node, keys }: { node: Node; keys: string[] }): VNode {
  return (
    <div class="actions">
      <Action label="Set a label">
        <SetLabel node={node} />
      </Action>
      <Action label="Remove a label" isOffered={keys.length > 0}>
        <RemoveLabel node={node} keys={keys} />
      </Action>
    </div>
  );
}

function SetLabel({ node }: { node: Node }): VNode {
  const [typed, setTyped] = useState("");
  const key = typed.trim();
  const [value, setValue] = useState("");
  return (
    <Form
      title={`Set a label on ${node.Name}`}
      command={command("node", "update", "--label-add", `${key}=${value}`, node.Name)}
      run={() => change(node, { AddLabels: { [key]: value } })}
      done={`Set the label ${key}.`}
    >
      <Field label="Key" value={typed} onChange={setTyped} hint="Use it in placement constraints as node.labels.KEY." />
      <Field label="Value" value={value} onChange={setValue} isOptional />
    </Form>
  );
}

function RemoveLabel({ node, keys }: { node: Node; keys: string[] }): VNode {
  const [key, setKey] = useState(keys[0] ?? "");
  return (
    <Form
      title={`Remove a label from ${node.Name}`}
      command={command("node", "update", "--label-rm", key, node.Name)}
      run={() => change(node, { RemoveLabels: [key] })}
      done={`Removed the label ${key}.`}
    >
      <Field
        label="Key"
        value={key}
        onChange={setKey}
        options={keys}
        hint="Tasks whose placement constraints require this label are removed from the node."
      />
    </Form>
  );
}
