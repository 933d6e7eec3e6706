// Every action asks first, in a dialog that shows the command that does the same.
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { accepting, Failure } from "../api/calls";
import type { Schema } from "../api/types";
import { sentence } from "../text/format";
import { Command, Notice } from "./Page";
import { toast } from "./Toast";

const Dialog = createContext({ close: (): void => undefined, titleId: "", label: "", isDangerous: false });

interface ActionProps {
  label: string;
  /** Tells buttons with the same label apart, for screen readers. */
  subject?: string;
  kind?: "primary" | "danger";
  /** An action that ceases to be offered keeps its open dialog. */
  isOffered?: boolean;
  /** A Form, which is made anew each time that the dialog opens. */
  children: ComponentChildren;
}

/** Escape discards a text of several lines only if the user agrees. */
function keepText(event: KeyboardEvent): void {
  const dialog = event.currentTarget as HTMLDialogElement;
  if (event.key === "Escape" && dialog.querySelector("[data-unsaved]") && !window.confirm("Discard your changes?")) {
    event.preventDefault();
  }
}

export function Action({ label, subject, kind, isOffered = true, children }: ActionProps): VNode {
  const [isOpen, setOpen] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    if (isOpen) dialog.current?.showModal();
  }, [isOpen]);
  const close = (): void => dialog.current?.close();
  return (
    <>
      {isOffered && (
        <button type="button" class={kind} aria-label={subject && `${label} ${subject}`} onClick={() => setOpen(true)}>
          {label}
        </button>
      )}
      {isOpen && (
        <dialog ref={dialog} aria-labelledby={titleId} onClose={() => setOpen(false)} onKeyDown={keepText}>
          <Dialog.Provider value={{ close, titleId, label, isDangerous: kind === "danger" }}>
            {children}
          </Dialog.Provider>
        </dialog>
      )}
    </>
  );
}

/**
 * Keeps live data as it was when the dialog opened. The form then doesn't change while the user reads it, and can send
 * the version that it shows.
 */
export function AsOpened<T>({ data, children }: { data: T; children(shown: T): VNode }): VNode {
  const [shown] = useState(data);
  return children(shown);
}

export interface FormProps {
  title: string;
  command?: string;
  /** Without it, the dialog only informs. Its warnings, or what it says to show, stay until they are read. */
  run?(): Promise<{ Warnings?: string[] | null; show?: VNode } | null>;
  /** What a toast says after `run`. */
  done?: string;
  /** A name that the user must type first, for what can't be undone. */
  confirm?: string;
  /** Where to go after `run`, if it removes what the screen shows. */
  leavesFor?: string;
  /** Names the button of a step after which the dialog stays open. */
  next?: string;
  /** The losses that a preview has shown. Confirming accepts these, and no others. */
  previewed?: Schema["Loss"][];
  /** Returns to the step before. */
  back?(): void;
  children?: ComponentChildren;
}

export function Form(props: FormProps): VNode {
  const { title, command, run, done, confirm, leavesFor, next, previewed = [], back, children } = props;
  const { close, titleId, label, isDangerous } = useContext(Dialog);
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState("");
  const [outcome, setOutcome] = useState<VNode>();
  const [typed, setTyped] = useState("");
  const [losses, setLosses] = useState<Schema["Loss"][]>([]);
  const buttons = useRef<HTMLDivElement>(null);
  // In a long dialog, the failure appears below the window's edge.
  useLayoutEffect(() => {
    if (failure) buttons.current?.scrollIntoView({ block: "center" });
  }, [failure]);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    setFailure("");
    try {
      const answer = await (run && !next ? accepting(losses.length > 0 ? losses : previewed, run) : run?.());
      if (next) return;
      const warnings = (answer?.Warnings ?? []).filter((text) => !losses.some(({ Text }) => Text === text));
      if (leavesFor) {
        // The dialog goes with the screen, so the toast carries the warnings.
        toast([done, ...warnings.map(sentence)].join(" "), warnings.length > 0 ? "degraded" : "healthy");
        location.hash = leavesFor;
        close();
        return;
      }
      if (done) toast(done);
      if (answer?.show || warnings.length > 0) setOutcome(answer?.show ?? <Warnings texts={warnings} />);
      else close();
    } catch (error) {
      if (error instanceof Failure && error.losses.length > 0) setLosses(error.losses);
      else setFailure(error instanceof Error ? error.message : String(error));
    } finally {
      setBusy(false);
    }
  };
  const asks = run !== undefined && outcome === undefined;
  return (
    <form onSubmit={submit}>
      <h2 id={titleId}>{title}</h2>
      {outcome ?? children}
      {asks && <Warnings texts={losses.map(({ Text = "" }) => Text)} />}
      {asks && confirm && <Field label={`Type ${confirm} to confirm`} value={typed} onChange={setTyped} />}
      {command && !outcome && (
        <div class="same">
          <span>Equivalent command</span>
          <Command text={command} />
        </div>
      )}
      {failure && <Notice condition="failing">{sentence(failure)}</Notice>}
      <div ref={buttons} class="buttons">
        <button type="button" onClick={close}>
          {asks && (!isBusy || next) ? "Cancel" : "Close"}
        </button>
        {back && !outcome && (
          <button type="button" disabled={isBusy} onClick={back}>
            Back
          </button>
        )}
        {asks && (
          <button
            type="submit"
            class={isDangerous && !next ? "primary danger" : "primary"}
            // A disabled button would lose the keyboard's focus.
            aria-disabled={isBusy}
            disabled={confirm !== undefined && typed !== confirm}
          >
            {isBusy ? "Working…" : (next ?? (losses.length > 0 ? `${label} anyway` : label))}
          </button>
        )}
      </div>
    </form>
  );
}

export function Warnings({ texts }: { texts: string[] }): VNode {
  return (
    <>
      {texts.map((text) => (
        <Notice key={text} condition="degraded">
          {sentence(text)}
        </Notice>
      ))}
    </>
  );
}

interface FieldProps {
  label: string;
  value: string;
  onChange(value: string): void;
  hint?: string;
  isOptional?: boolean;
  type?: "number" | "password" | "lines" | "time";
  /** Makes it a choice. */
  options?: readonly string[];
  /** Values that a text field proposes. */
  suggestions?: string[];
}

export function Field({ label, value, onChange, hint, isOptional, type, options, suggestions }: FieldProps): VNode {
  const id = useId();
  const shared = {
    id,
    value,
    "aria-describedby": hint && `${id}-hint`,
    onInput: (event: Event) => onChange((event.currentTarget as HTMLInputElement).value),
  };
  const typed = {
    ...shared,
    required: !isOptional,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: false,
  } as const;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options ? (
        <select {...shared}>
          {options.map((option) => (
            <option key={option}>{option}</option>
          ))}
        </select>
      ) : type === "number" ? (
        <input {...typed} type="number" min={0} />
      ) : type === "lines" ? (
        <textarea {...typed} rows={Math.min(14, Math.max(3, value.split("\n").length + 1))} />
      ) : type === "password" ? (
        <input {...typed} type="password" />
      ) : type === "time" ? (
        <input {...typed} type="datetime-local" step={1} max="9999-12-31T23:59:59" />
      ) : suggestions ? (
        <input {...typed} type="text" list={`${id}-list`} />
      ) : (
        <input {...typed} type="text" />
      )}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((suggestion) => (
            <option key={suggestion} value={suggestion} />
          ))}
        </datalist>
      )}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}
