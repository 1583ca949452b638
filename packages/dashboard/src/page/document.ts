/** One document as a form, which a node checks against the schema. It follows the database until the user types. */
import type { FieldIssue } from "@distri/features/admin/services/EditServices"
import type { Status } from "../protocol/api.ts"
import { type Document, Following, type Shapes } from "./dataSource.ts"
import { download, filesIn, filterHref, targetHref, valuesAt } from "./dataValues.ts"
import { changesBetween, describeChanges, type Fields, merge } from "./documentChanges.ts"
import { type History, historyView } from "./documentHistory.ts"
import { h, type View } from "./dom.ts"
import { isObject, jsonShape, ShapeForm } from "./form.ts"
import { Refused, requestJson, Unauthorized } from "./http.ts"
import { href, navigate } from "./router.ts"
import {
  button,
  confirmButton,
  empty,
  errorMessage,
  form,
  link,
  muted,
  section
} from "./widgets.ts"

interface Loaded {
  readonly document: Document
  readonly rev: number
  /** Why the program cannot read it. */
  readonly issues: ReadonlyArray<FieldIssue>
  /** The fields that are masked. */
  readonly secrets: ReadonlyArray<string>
}

/** What was typed and not saved. It outlasts a visit to another page, and a change of the schema. */
interface Draft {
  readonly base: Loaded | undefined
  readonly filled: Fields
  readonly typed: ReadonlyMap<string, string>
  readonly isJson: boolean
}

const drafts = new Map<string, Draft>()

addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault())

const linksMax = 20

export class DocumentEditor {
  readonly #collection: string
  /** Undefined for a new document. */
  readonly #id: string | undefined
  readonly #shapes: Shapes
  readonly #allowsEdits: boolean
  /** What the database has now, and what the form was filled with. */
  #latest: Loaded | "missing" | undefined
  #base: Loaded | undefined
  #form: ShapeForm | undefined
  #filled: Fields = {}
  #isJson = false
  /** Whether the form has changes that were typed into the one before it. */
  #hasCarried = false
  #isSaving = false
  /** Why the last edit has failed, and why the last read has. */
  #error: string | undefined
  #readError: string | undefined
  #isSaved = false
  #history: History | undefined
  #historyLimit = 20

  constructor(
    [collection, id]: readonly [string, string | undefined],
    { allowsEdits }: Status,
    shapes: Shapes,
    closed: AbortSignal
  ) {
    this.#collection = collection
    this.#id = id
    this.#shapes = shapes
    this.#allowsEdits = allowsEdits
    const watched = { collection, filter: JSON.stringify({ _id: id }) }
    if (id === undefined) this.#fill({})
    else void new Following(watched, () => this.#load(closed), closed)
    this.#keepDraft(JSON.stringify([collection, id]), closed)
  }

  #keepDraft(key: string, closed: AbortSignal) {
    const draft = drafts.get(key)
    drafts.delete(key)
    if (draft !== undefined) {
      this.#base = draft.base
      this.#isJson = draft.isJson
      this.#hasCarried = true
      this.#fill(draft.filled, draft.typed)
    }
    closed.addEventListener("abort", () => {
      if (!this.#isChanged) return
      const [base, filled, isJson] = [this.#base, this.#filled, this.#isJson]
      drafts.set(key, { base, filled, isJson, typed: this.#form!.typed })
    })
    const warn = (event: Event) => this.#isChanged && event.preventDefault()
    addEventListener("beforeunload", warn, { signal: closed })
  }

  view(): View {
    const collection = this.#collection
    const isGone = this.#latest === "missing"
    return section(
      "document",
      this.#id ?? "New document",
      this.#base ? `revision ${this.#base.rev}` : "",
      h("p", { class: "corner" }, link(`All of ${collection}`, href(["data", collection]))),
      isGone &&
        empty(
          `${collection} has no such document.`,
          "It may have been deleted, or have expired. ",
          link("Show changes by operators", href(["failures"], { kind: "operator" }))
        ),
      this.#conflictView(),
      Boolean(this.#base?.issues.length) &&
        errorMessage("This document does not match its schema, so the program cannot read it."),
      this.#form && (!isGone || this.#isChanged) && this.#formView(this.#form),
      errorMessage(this.#error ?? this.#readError),
      this.#statusView(),
      this.#referrersView(),
      this.#history && historyView(this.#history, () => this.#loadHistory(null, 100))
    )
  }

  get #isChanged() {
    return this.#hasCarried || this.#form?.isTouched === true
  }

  get #shape() {
    const shape = this.#shapes.collections.find(({ name }) => name === this.#collection)?.document
    if (shape?.kind !== "object") return undefined
    const fields = shape.fields.map((field) =>
      // The database makes an id for a new document that has none.
      field.name === "_id" ? { ...field, isOptional: this.#id === undefined } : field
    )
    return { ...shape, fields }
  }

  #statusView() {
    const isChanged = this.#isChanged && !this.#isSaving
    const saved = isChanged ? "Saved, except for your later changes." : "Saved."
    const props = { role: "status", class: isChanged ? "warning" : "ok" }
    return h("p", props, this.#isSaving ? "Saving…" : this.#isSaved && saved)
  }

  #formView(fields: ShapeForm) {
    const isStored = this.#base !== undefined
    return form(
      () => this.#save(fields),
      ...fields.view(),
      h(
        "div",
        { class: "tools" },
        this.#allowsEdits &&
          h(
            "button",
            { class: "primary", "aria-disabled": this.#isSaving },
            isStored ? "Save" : "Add"
          ),
        this.#isChanged && button("Discard changes", () => this.#discard()),
        this.#shape &&
          button("As JSON", () => this.#toggleJson(fields), { "aria-pressed": this.#isJson }),
        this.#allowsEdits &&
          isStored &&
          confirmButton("Delete", this.#deleteQuestion(), () => this.#delete()),
        !this.#allowsEdits && muted("To edit, start the dashboard with the option allowEdits.")
      )
    )
  }

  #conflictView() {
    const [base, latest] = [this.#base, this.#latest]
    if (!base || typeof latest !== "object" || latest.rev === base.rev || this.#isSaving)
      return false
    const changes = describeChanges(base.document, latest.document)
    return h(
      "div",
      { class: "conflict", role: "alert" },
      h(
        "p",
        {},
        `This document has changed since you began to edit it${changes && `: ${changes}`}.`
      ),
      h(
        "div",
        { class: "tools" },
        button("Reapply my changes to the new version", () => this.#rebase(base, latest)),
        button("Discard my changes", () => this.#show(latest))
      )
    )
  }

  #referrersView() {
    const document = this.#latest === "missing" ? undefined : this.#base?.document
    const items = this.#shapes.references
      .filter(({ key, to }) => to === this.#collection && document?.[key] !== undefined)
      .map(({ from, key, path }) =>
        h("li", {}, link(from, filterHref(from, { [path]: document![key] })), muted(` by ${path}`))
      )
    return (
      items.length > 0 &&
      h("div", { class: "referrers" }, h("h3", {}, "Referenced by"), h("ul", {}, ...items))
    )
  }

  /** The links of the references in a field, and its files. */
  #noteOn(name: string, value: unknown) {
    const links = this.#shapes.references
      .filter(({ from, path }) => from === this.#collection && path.split(".")[0] === name)
      .flatMap((reference) =>
        valuesAt(value, reference.path.split(".").slice(1))
          .filter((id) => typeof id === "string")
          .map((id) => link(`Open in ${reference.to}`, targetHref(reference, id)))
      )
    const notes = [...links, ...filesIn(value).map(download)].slice(0, linksMax)
    return notes.length > 0 && h("div", { class: "tools" }, ...notes)
  }

  async #loadHistory(signal: AbortSignal | null, more = 0) {
    const limit = String((this.#historyLimit += more))
    const query = { collection: this.#collection, id: this.#id!, limit }
    try {
      this.#history = await requestJson<History>("history", query, { signal })
    } catch (error) {
      this.#readError = (error as Error).message
    }
  }

  /** Returns whether the document was read. */
  async #load(signal: AbortSignal | null) {
    await this.#loadDocument(signal)
    const isRead = this.#readError === undefined
    if (this.#history?.entries !== null) await this.#loadHistory(signal)
    return isRead
  }

  async #loadDocument(signal: AbortSignal | null) {
    const query = { collection: this.#collection, id: this.#id! }
    try {
      const loaded = await requestJson<Loaded>("document", query, { signal })
      this.#readError = undefined
      // A slow reply may come after a later one.
      if (loaded.rev < (this.#base?.rev ?? 0)) return
      this.#latest = loaded
      if (!this.#isChanged && loaded.rev !== this.#base?.rev) this.#show(loaded)
    } catch (error) {
      const isMissing = error instanceof Refused && error.status === 404
      if (isMissing) this.#latest = "missing"
      this.#readError = isMissing ? undefined : (error as Error).message
    }
  }

  #show(loaded: Loaded) {
    this.#base = loaded
    this.#error = undefined
    this.#hasCarried = false
    this.#fill(loaded.document).showIssues(loaded.issues, { movesFocus: false })
  }

  #fill(document: Fields, typed?: Draft["typed"]) {
    this.#filled = document
    const isReadOnly = (name: string) =>
      !this.#allowsEdits ||
      // The form of a new document closes with the reply, so it could not keep later input.
      (this.#base ? name === "_id" || this.#base.secrets.includes(name) : this.#isSaving)
    const shape = (!this.#isJson && this.#shape) || jsonShape
    const noteOn = (name: string, value: unknown) => this.#noteOn(name, value)
    return (this.#form = new ShapeForm(shape, document, {
      label: "Document",
      isReadOnly,
      noteOn,
      typed
    }))
  }

  /** Undefined if the form shows why it has no document. */
  #read(fields: ShapeForm) {
    const read = fields.read()
    if (read === undefined) return undefined
    const { value } = read
    if (isObject(value) && (this.#id === undefined || value["_id"] === this.#id)) return value
    const message = isObject(value)
      ? "The _id of a document cannot change."
      : "Enter a JSON object."
    return void fields.showIssues([{ path: [], message }])
  }

  #discard() {
    if (typeof this.#latest === "object") return this.#show(this.#latest)
    this.#hasCarried = false
    return void this.#fill(this.#base?.document ?? {})
  }

  #toggleJson(fields: ShapeForm) {
    const document = this.#isChanged ? this.#read(fields) : (this.#base?.document ?? {})
    if (document === undefined) return
    this.#hasCarried = this.#isChanged
    this.#isJson = !this.#isJson
    this.#fill(document)
  }

  #rebase(base: Loaded, latest: Loaded) {
    const mine = this.#read(this.#form!)
    if (mine === undefined) return
    this.#show(latest)
    this.#hasCarried = true
    this.#fill(merge(base.document, mine, latest.document) as Fields)
  }

  async #save(fields: ShapeForm) {
    const [base, document] = [this.#base, this.#read(fields)]
    if (document === undefined) return
    if (base === undefined) {
      const id = await this.#send({ _tag: "add", document })
      return id !== undefined && navigate(["data", this.#collection, id])
    }
    const { set, unset } = changesBetween(base.document, document)
    if (Object.keys(set).length + unset.length === 0) return this.#show(base)
    const sentText = JSON.stringify([...fields.typed])
    await this.#send({ _tag: "update", id: this.#id, rev: base.rev, set, unset }, async () => {
      const isRead = await this.#load(null)
      const latest = typeof this.#latest === "object" ? this.#latest : base
      const saved = { ...latest, document: document as Document }
      const isAsSent = this.#form === fields && JSON.stringify([...fields.typed]) === sentText
      // After later input the form stays, with its focus, and the next save sends only that input (DA62).
      if (this.#isChanged && !isAsSent) this.#base = saved
      else this.#show(isRead ? latest : saved)
      this.#isSaved = true
    })
  }

  #hasStored({ _tag, set, unset }: Fields) {
    if (_tag !== "update" || typeof this.#latest !== "object") return false
    const { document } = this.#latest
    const isSet = describeChanges(document, { ...document, ...(set as Fields) }) === ""
    return isSet && (unset as Array<string>).every((name) => !Object.hasOwn(document, name))
  }

  #deleteQuestion() {
    const sentenceOn = (action: string, intro: string) => {
      const affected = this.#shapes.references
        .filter(({ onDelete, to }) => to === this.#collection && onDelete === action)
        .map(({ from }) => from)
      return affected.length > 0 ? ` ${intro} ${[...new Set(affected)].join(", ")}.` : ""
    }
    const deleted = sentenceOn("cascade", "This also deletes its dependent documents in")
    const cleared = sentenceOn("clear", "Its id is removed from the documents of")
    return `Delete "${this.#id}" of ${this.#collection}?${deleted}${cleared} This cannot be undone.`
  }

  async #delete() {
    const id = await this.#send({ _tag: "delete", id: this.#id, rev: this.#base!.rev })
    if (id !== undefined) navigate(["data", this.#collection])
  }

  /** Returns the id of the document, or undefined if the page shows why it was refused. */
  async #send(edit: Fields, onUpdated?: () => Promise<void>) {
    if (this.#isSaving) return undefined
    this.#isSaving = true
    this.#isSaved = false
    this.#error = undefined
    const body = JSON.stringify({ ...edit, collection: this.#collection })
    try {
      const { id } = await requestJson<{ id: string }>("edit", {}, { method: "POST", body })
      if (onUpdated) await onUpdated()
      else [this.#hasCarried, this.#form] = [false, undefined]
      return id
    } catch (error) {
      const { code, issues } = error instanceof Refused ? error.problem : ({} as Fields)
      if (issues) this.#form!.showIssues(issues as ReadonlyArray<FieldIssue>)
      else if (code === "RevisionMismatch") await this.#load(null)
      // An earlier attempt, whose reply was lost, may be what has changed the revision.
      if (code === "RevisionMismatch" && this.#hasStored(edit)) await onUpdated!()
      else this.#error = describeFailure(edit, error as Error)
      return undefined
    } finally {
      this.#isSaving = false
    }
  }
}

/** Says whether the edit is stored. After a timeout, or without a reply, nobody knows (DA63). */
const describeFailure = ({ _tag }: Fields, error: Error) => {
  const refused = error instanceof Refused ? error : undefined
  const { code, issues } = refused?.problem ?? {}
  if (issues !== undefined || code === "RevisionMismatch") return "Nothing was saved."
  if (refused ? refused.status < 500 : error instanceof Unauthorized)
    return `Nothing was saved: ${error.message}`
  // An update or a delete names its revision, so it cannot take effect twice.
  const advice = _tag === "add" ? "Check the table before you try again" : "It is safe to try again"
  return `The edit may have been stored: ${refused?.message ?? "the server did not reply"}. ${advice}.`
}
