import type { VNode } from "preact";
import { useRights, useWatch } from "../api/hooks";
import { bytes, capital, count } from "../text/format";
import { Charts } from "../ui/Charts";
import { Events, Facts } from "../ui/Lists";
import { Loaded, Page, Tabs } from "../ui/Page";
import { WhatIsWrong } from "../ui/Problems";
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
      actions={node && isAdmin && <NodeActions node={node} version={live.data?.SpecIndex || undefined} />}
    >
      <Loaded live={live}>
        {(view) =>
          node && (
            <Tabs
              tabs={{
                overview: () => (
                  <>
                    <WhatIsWrong problems={view.Problems} />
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
                      isVerbatim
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
