// Failure exercises on a local cluster.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { capital, command } from "../text/format";
import { Action, Field, Form } from "../ui/Action";
import { Card, Loaded, Page } from "../ui/Page";
import { Status } from "../ui/Status";
import { Named, Table } from "../ui/Table";
import { Happenings, Timeline } from "./Timeline";

/** Keeps what the matching command would print on the screen. */
async function printed(output: Promise<Schema["LabOutput"]>): Promise<{ show: VNode }> {
  return { show: <pre class="printed">{(await output).Text.trim()}</pre> };
}

export function Exercises(): VNode {
  const live = useWatch("/skein/v1/lab", {}, { everySeconds: 1 });
  return (
    <Page title="Exercises" about="Inject failures into this local cluster, and watch it recover.">
      <Loaded live={live}>
        {(lab) => (
          <>
            {lab.Attempt && <Attempt attempt={lab.Attempt} />}
            <Timeline moments={lab.Timeline} />
            <div class="columns">
              <Card title="Kill a node">
                <Table
                  rows={lab.Nodes}
                  keyOf={({ Name }) => Name}
                  columns={[
                    { title: "Node", cell: ({ Name }) => <Named name={Name} /> },
                    { title: "Role", cell: ({ Role }) => capital(Role) },
                    {
                      title: "Daemon",
                      cell: ({ State }) => (
                        <Status condition={State === "running" ? "healthy" : "failing"} text={State} />
                      ),
                    },
                    { title: "Actions", style: "buttons", cell: (node) => <Switch node={node} /> },
                  ]}
                />
              </Card>
              <Happenings moments={lab.Timeline} />
            </div>
            <Card title="Start an exercise">
              <Table
                rows={lab.Exercises}
                keyOf={({ Name }) => Name}
                columns={[
                  {
                    title: "Exercise",
                    cell: ({ Name, Title, Obstacle }) => <Named name={Title} below={Obstacle || Name} />,
                  },
                  { title: "Actions", style: "buttons", cell: (exercise) => <Start exercise={exercise} /> },
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Switch({ node: { Name: name, State } }: { node: Schema["LabView.Member"] }): VNode {
  return (
    <>
      <Action label="Kill" subject={name} kind="danger" isOffered={State !== "stopped"}>
        <Form
          title={`Kill ${name}?`}
          command={command("dev", "kill", name)}
          run={() => call("post", "/skein/v1/lab/nodes/{name}/kill", { name }).then(() => null)}
          done={`Killed ${name}.`}
        >
          <p>
            The node stops abruptly, as in a power failure. If you are connected through it, the dashboard reconnects to
            another manager.
          </p>
        </Form>
      </Action>
      <Action label="Start" subject={name} isOffered={State === "stopped"}>
        <Form
          title={`Start ${name}?`}
          command={command("dev", "start", name)}
          run={() => call("post", "/skein/v1/lab/nodes/{name}/start", { name }).then(() => null)}
          done={`Started ${name}.`}
        />
      </Action>
    </>
  );
}

function Start({ exercise: { Name: name, Title, Obstacle } }: { exercise: Schema["LabView.Exercise"] }): VNode {
  const run = async () => {
    await call("post", "/skein/v1/lab/exercises/{name}/start", { name });
    scrollTo(0, 0);
    return null;
  };
  return (
    <Action label="Start" subject={name} isOffered={Obstacle === ""}>
      <Form title={Title} command={command("chaos", "exercise", "start", name)} run={run} done="Exercise started.">
        <p>The exercise creates its own services, and then injects a failure into this cluster.</p>
      </Form>
    </Action>
  );
}

function Attempt({ attempt }: { attempt: Schema["LabView.Attempt"] }): VNode {
  const isOpen = attempt.Stage !== "ended";
  const giveUp = () => printed(call("post", "/skein/v1/lab/submit", {}, { GiveUp: true }));
  return (
    <Card
      title={`Exercise ${attempt.Name}${isOpen ? "" : " (ended)"}`}
      aside={
        <div class="actions">
          <Action label="Submit" kind="primary" isOffered={isOpen}>
            <Submission attempt={attempt} />
          </Action>
          <Action label="Get a hint" isOffered={isOpen}>
            <Form
              title="Get a hint"
              command="skein chaos exercise hint"
              run={() => printed(call("post", "/skein/v1/lab/hint", {}))}
            >
              <p>Hints cost no points.</p>
            </Form>
          </Action>
          <Action label="Give up" kind="danger" isOffered={isOpen}>
            <Form title="Give up?" command="skein chaos exercise submit --give-up" run={giveUp}>
              <p>The exercise repairs the cluster and explains what happened.</p>
            </Form>
          </Action>
        </div>
      }
    >
      <pre class="printed inset">{attempt.Text.trim()}</pre>
    </Card>
  );
}

function Submission({ attempt: { Stage, Question } }: { attempt: Schema["LabView.Attempt"] }): VNode {
  const [answer, setAnswer] = useState("");
  const isPrediction = Stage === "predicting";
  const flags = Question ? [isPrediction ? "--predict" : "--diagnosis", answer] : [];
  return (
    <Form
      title={isPrediction ? "Make a prediction" : "Submit your fix"}
      command={command("chaos", "exercise", "submit", ...flags)}
      run={() =>
        printed(call("post", "/skein/v1/lab/submit", {}, isPrediction ? { Predict: answer } : { Diagnosis: answer }))
      }
    >
      {Question ? (
        <Field label={Question} value={answer} onChange={setAnswer} />
      ) : (
        <p>The exercise checks whether the cluster is healthy again.</p>
      )}
    </Form>
  );
}
