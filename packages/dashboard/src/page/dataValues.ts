/** Shows the value of a field: a date in local time, a reference as a link, a file as a download. */
import type { ReferenceInfo } from "@distri/features/upgrades/DataServices"
import { h, type View } from "./dom.ts"
import { bytes, counted } from "./format.ts"
import { isoOf, localTime } from "./formControls.ts"
import { request } from "./http.ts"
import { href } from "./router.ts"
import { button, link, muted } from "./widgets.ts"

const previewMaxLength = 120

export const documentHref = (collection: string, id: string) => href(["data", collection, id])

export const filterHref = (collection: string, filter: object) =>
  href(["data", collection], { filter: JSON.stringify(filter) })

export const targetHref = ({ key, to }: ReferenceInfo, id: string) =>
  key === "_id" ? documentHref(to, id) : filterHref(to, { [key]: id })

/** Generated ids would fill a table, and differ most at their end. */
export const idLink = (id: string, target: string) =>
  /^[\w-]{20,}$/.test(id)
    ? h("a", { href: target, title: id, class: "id" }, `…${id.slice(-6)}`)
    : link(id, target)

/** For a cell of a table. */
export const preview = (value: unknown, reference: ReferenceInfo | undefined): View => {
  if (value === undefined) return undefined
  if (value === null) return muted("null")
  if (typeof value === "string")
    return reference
      ? idLink(value, targetHref(reference, value))
      : value.slice(0, previewMaxLength)
  const iso = isoOf(value)
  if (iso !== undefined) return h("time", { datetime: iso, title: iso }, localTime(iso))
  const base64: unknown = Object(value).$bytes
  if (typeof base64 === "string") return muted(counted(atob(base64).length, "byte"))
  return isFile(value) ? download(value) : JSON.stringify(value).slice(0, previewMaxLength)
}

/** The values at a dotted path, also inside lists. */
export const valuesAt = (value: unknown, path: ReadonlyArray<string>): ReadonlyArray<unknown> => {
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, path))
  return path.length === 0 ? [value] : valuesAt(Object(value)[path[0]!], path.slice(1))
}

interface StoredFile {
  readonly fileId: string
  readonly name: string
  readonly size: number
}

const isFile = (value: unknown): value is StoredFile => {
  const { fileId, name, size } = Object(value)
  return (
    /^distri-[\da-f-]{36}$/.test(fileId) && typeof name === "string" && typeof size === "number"
  )
}

export const filesIn = (value: unknown): ReadonlyArray<StoredFile> => {
  if (isFile(value)) return [value]
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(filesIn) : []
}

export const download = (file: StoredFile) =>
  button(`${file.name} (${bytes(file.size)})`, () => save(file), { class: "file" })

/** A link could not send the token. */
const save = async ({ fileId, name, size }: StoredFile) => {
  try {
    const response = await request("file", { fileId, size: String(size) })
    const url = URL.createObjectURL(await response.blob())
    Object.assign(document.createElement("a"), { href: url, download: name }).click()
    setTimeout(() => URL.revokeObjectURL(url), 60_000)
  } catch (error) {
    alert(`${name} cannot be read: ${(error as Error).message}`)
  }
}
