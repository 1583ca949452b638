/** Reads what an outgoing request carries, without delaying or consuming it. */
import { type Leaf, leavesIn } from "./documents.ts"

/** Calls `use` with the URL, the headers and the body. It leaves out a stream or a blob, which may need real I/O. */
export const readRequest = (
  request: Request,
  body: unknown,
  use: (leaves: ReadonlyArray<Leaf>) => void
): void => {
  const { headers, url } = request
  const finish = (content: unknown) => use(leavesIn([content, url, [...headers.values()]]))
  if (body instanceof URLSearchParams || body instanceof FormData) return finish([...body.values()])
  if (body instanceof ArrayBuffer) return finish(new Uint8Array(body))
  if (typeof body === "string" || body instanceof Uint8Array) return finish(body)
  const isText = /json|text|urlencoded/.test(headers.get("content-type") ?? "")
  if (body !== undefined || !isText) return finish(undefined)
  // The program has passed a `Request`.
  request
    .clone()
    .text()
    .then(finish, () => finish(undefined))
}
