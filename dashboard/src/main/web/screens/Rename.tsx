// Renames a volume on all nodes that have it.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call } from "../api/calls";
import { command, sentence } from "../text/format";
import { Field, Form } from "../ui/Action";
import { toast } from "../ui/Toast";

export function Rename({ name }: { name: string }): VNode {
  const [typed, setTyped] = useState("");
  const NewName = typed.trim();
  const run = async (): Promise<null> => {
    const answer = await call("post", "/skein/v1/volumes/{name}/rename", { name }, { NewName });
    const { WaitingServices: waiting = [], Warnings = [] } = answer;
    const remarks = Warnings.map(sentence);
    if (waiting.length > 0) remarks.unshift(`These services don't start until they mount it: ${waiting.join(", ")}.`);
    // The dialog goes with the row of the old name, so the toast carries the remarks.
    toast([`Renamed ${name} to ${NewName}.`, ...remarks].join(" "), remarks.length > 0 ? "degraded" : "healthy");
    return null;
  };
  return (
    <Form title={`Rename ${name}`} command={command("volume", "rename", name, NewName || "NEW")} run={run}>
      <p>
        Skein renames the volume on every node that has it. Stop its services first, and deploy them with the new name
        afterwards. Its backups keep the old name.
      </p>
      <Field
        label="New name"
        value={typed}
        onChange={setTyped}
        hint="The full name. A stack's volumes begin with its name and an underscore."
      />
    </Form>
  );
}
