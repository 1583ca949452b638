/** Sends authenticated requests to the dashboard's server. */

export class Unauthorized extends Error {}

/** Any other error status. `problem` is the body of the response. */
export class Refused extends Error {
  readonly status: number
  readonly problem: Readonly<Record<string, unknown>>

  constructor(status: number, problem: Refused["problem"], detail: string) {
    super(detail)
    this.status = status
    this.problem = problem
  }
}

/** The bearer token. It is kept in `sessionStorage`, because a cookie would go to all ports of the host. */
export const token = {
  get: () => sessionStorage.getItem("token"),
  // A valid token is printable ASCII. Other characters are replaced, because they could make `fetch` throw.
  set: (value: string) => sessionStorage.setItem("token", value.trim().replaceAll(/[^!-~]/g, "?")),
  clear: () => sessionStorage.removeItem("token")
}

/** On an error status, rejects with the `detail` of the server's response: for 401, as `Unauthorized`. */
export const request = async (
  route: string,
  query: Record<string, string>,
  init?: Omit<RequestInit, "headers">
) => {
  const response = await fetch(`api/${route}?${new URLSearchParams(query)}`, {
    ...init,
    cache: "no-store",
    headers: token.get() ? { authorization: `Bearer ${token.get()}` } : {}
  }).catch((cause) => {
    const doubt = init?.method === "POST" ? ", but may have carried out the request" : ""
    throw new Error(`The dashboard's server did not reply${doubt}.`, { cause })
  })
  if (response.ok) return response
  const { status } = response
  const problem = await response.json().catch(() => ({}))
  const { detail = `status ${status}` } = problem
  throw status === 401 ? new Unauthorized(detail) : new Refused(status, problem, detail)
}

export const requestJson = async <A>(...args: Parameters<typeof request>): Promise<A> =>
  (await request(...args)).json()

/**
 * Reads Server-Sent Events by hand, because `EventSource` cannot send a token. Throws at an event named
 * `problem`, with which the server ends a stream that has failed.
 */
export async function* eventsOf<A>({ body }: Response): AsyncGenerator<A> {
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader()
  let partialEvent = ""
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const events = (partialEvent + chunk.value).split("\n\n")
    partialEvent = events.pop()!
    for (const event of events) {
      const [, problemLine, json] = /^(event: problem\n)?data: (.*)/s.exec(event) ?? []
      if (problemLine) throw new Error(JSON.parse(json!).detail)
      if (json) yield JSON.parse(json)
    }
  }
}

export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
