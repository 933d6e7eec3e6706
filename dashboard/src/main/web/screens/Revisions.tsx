// A stack's history, the differences between its revisions, and rollbacks.
import { Fragment, type VNode } from "preact";
import { call } from "../api/calls";
import { useWatch } from "../api/hooks";
import type { Condition, Schema } from "../api/types";
import { here, replaceQuery, useParam } from "../router";
import { capital, command, sentence } from "../text/format";
import { prose } from "../text/prose";
import { Action, Field, Warnings } from "../ui/Action";
import { CommitChange, DeploymentSource } from "../ui/Commit";
import { StackChanges } from "../ui/Lists";
import { Card, Empty, Loaded } from "../ui/Page";
import { Review } from "../ui/Review";
import { Age, Status } from "../ui/Status";

const PREVIOUS = "The previous revision";

export const CONDITIONS: Record<Schema["DeploymentState"] | Schema["StackServiceState"], Condition> = {
  deploying: "changing",
  deployed: "healthy",
  superseded: "idle",
  failed: "failing",
  waiting: "idle",
  starting: "changing",
  verifying: "changing",
  done: "healthy",
};

export function Revisions(props: { stack: string; revisions: Schema["RevisionSummary"][]; manages: boolean }): VNode {
  const { stack, revisions, manages } = props;
  const latest = revisions[0]?.Revision ?? 0;
  const chosen = Number(useParam("revision")) || latest;
  const from = Number(useParam("from"));
  const base = from > 0 && from !== chosen ? from : 0;
  const others = revisions.filter(({ Revision }) => Revision !== chosen).map(({ Revision }) => `Revision ${Revision}`);
  if (revisions.length === 0) {
    return (
      <div class="card">
        <Empty>This stack has no revisions, because it was not deployed with “skein stack deploy”.</Empty>
      </div>
    );
  }
  return (
    <div class="columns">
      <Card title="Revisions">
        <ul class="rows picks">
          {revisions.map((revision) => (
            <Entry key={revision.Revision} revision={revision} isChosen={revision.Revision === chosen} />
          ))}
        </ul>
      </Card>
      <Card
        title={base ? `Changes from revision ${base} to ${chosen}` : `Changes in revision ${chosen}`}
        aside={
          <Action label="Roll back" subject={`to revision ${chosen}`} isOffered={manages && chosen !== latest}>
            <Rollback stack={stack} to={chosen} />
          </Action>
        }
      >
        {others.length > 0 && (
          <div class="inset">
            <Field
              label="Compare with"
              value={base ? `Revision ${base}` : PREVIOUS}
              onChange={(text) => replaceQuery({ from: text.replace(/\D/g, "") })}
              options={[PREVIOUS, ...others]}
            />
          </div>
        )}
        <Comparison key={`${base} ${chosen}`} stack={stack} from={base} to={chosen} />
      </Card>
    </div>
  );
}

function Author({ of: { CreatedAt, User } }: { of: { CreatedAt?: string; User?: string } }): VNode {
  return (
    <span class="faint">
      <Age time={CreatedAt} />
      {User && `, by ${User}`}
    </span>
  );
}

function Entry({ revision, isChosen }: { revision: Schema["RevisionSummary"]; isChosen: boolean }): VNode {
  const { Revision = 0, State = "deployed", Message = "", Redeployments = [] } = revision;
  return (
    <li class={isChosen ? "chosen" : undefined}>
      <div>
        <a href={here({ revision: Revision })} aria-current={isChosen}>
          Revision {Revision}
        </a>{" "}
        <Author of={revision} />
        <DeploymentSource of={revision} />
        <p>{capital(prose(Message))}</p>
        {Redeployments.map((again) => (
          <div key={again.CreatedAt} class="redeployment">
            <span class="faint">Deployed again without changes</span> <Author of={again} />
            <DeploymentSource of={again} />
          </div>
        ))}
      </div>
      <Status condition={CONDITIONS[State]} text={State} />
    </li>
  );
}

/** Without `from`, it compares with the previous revision. */
function Comparison({ stack: name, from, to }: { stack: string; from: number; to: number }): VNode {
  const previous = useWatch("/skein/v1/views/stacks/{name}/revisions/{number}", { name, number: to }, { when: !from });
  const any = useWatch("/skein/v1/stacks/{name}/diff", { name, from, to }, { when: from > 0 });
  return (
    <Loaded live={from ? any : previous} isPart>
      {({ Changes = [], Remark, From, To }) => (
        <div class="inset">
          <dl class="sources">
            {[From, To].map(
              (side) =>
                (side?.Commit?.ID || side?.UserMessage) && (
                  <Fragment key={side.Revision}>
                    <dt>Revision {side.Revision}</dt>
                    <dd>
                      <DeploymentSource of={side} />
                    </dd>
                  </Fragment>
                ),
            )}
          </dl>
          {Remark && <p class="faint">{sentence(Remark)}</p>}
          {(Changes.length > 0 || !Remark) && <StackChanges changes={Changes} />}
        </div>
      )}
    </Loaded>
  );
}

export function Rollback({ stack, to }: { stack: string; to?: number }): VNode {
  const ask = (more: { DryRun?: boolean; SeenIndex?: number }) =>
    call("post", "/skein/v1/stacks/{name}/rollback", { name: stack }, { Revision: to, ...more });
  return (
    <Review
      title={`Roll ${stack} back${to ? ` to revision ${to}` : ""}?`}
      command={command("stack", "rollback", ...(to ? ["--to", to] : []), stack)}
      preview={() => ask({ DryRun: true })}
      losses={({ Losses }) => Losses}
      show={(preview) => (
        <>
          <CommitChange preview={preview} />
          <StackChanges changes={preview.Changes ?? []} />
          <Warnings texts={preview.Warnings ?? []} />
        </>
      )}
      // The warnings have been read.
      run={({ SeenIndex }) => ask({ SeenIndex }).then(() => null)}
      done={`${stack} is rolling back.`}
    />
  );
}
