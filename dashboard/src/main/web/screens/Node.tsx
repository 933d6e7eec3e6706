import type { VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import { bytes, capital, count } from "../text/format";
import { Charts } from "../ui/Charts";
import { Events, Facts, Problems } from "../ui/Lists";
import { Card, Loaded, Page, Tabs } from "../ui/Page";
import { Status } from "../ui/Status";
import { LabelActions, NodeActions } from "./NodeActions";
import { Tasks } from "./Tasks";

export function NodeScreen({ name }: { name: string }): VNode {
  const live = useWatch("/skein/v1/views/nodes/{id}", { id: name });
  const node = live.data?.Node;
  const { isAdmin } = useRights();
  const size = node?.Capacity && [count(node.Capacity.NanoCPUs / 1e9, "CPU"), bytes(node.Capacity.MemoryBytes)];
  return (
    <Page
      title={node?.Name ?? name}
      parent="nodes"
      status={node && <Status condition={node.Condition} text={node.State} />}
      about={node && [capital(node.Role), node.Address, ...(size ?? [])].filter(Boolean).join(" · ")}
      actions={node && isAdmin && <NodeActions node={node} />}
    >
      <Loaded live={live}>
        {(view) =>
          node && (
            <Tabs
              tabs={{
                overview: () => (
                  <>
                    {view.Problems.length > 0 && (
                      <Card title="What is wrong">
                        <Problems problems={view.Problems} />
                      </Card>
                    )}
                    <Charts of={{ node: node.ID }} />
                    <Tasks of={{ node: node.ID }} />
                    <Events events={view.Events} limit={10} />
                  </>
                ),
                settings: () => (
                  <div class="columns">
                    <Facts title="Machine" facts={view.Facts} />
                    <Facts
                      title="Labels"
                      facts={Object.entries(view.Labels).map(([Name, value]) => ({ Name, Values: [value] }))}
                      aside={isAdmin && <LabelActions node={node} keys={Object.keys(view.Labels)} />}
                    />
                  </div>
                ),
              }}
            />
          )
        }
      </Loaded>
    </Page>
  );
}
