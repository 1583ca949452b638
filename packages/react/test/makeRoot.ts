import { Effect } from "effect"
import { createElement as h, useEffect } from "react"
import { createRoot } from "react-dom/client"

const container = () =>
  ({ nodeType: 1, tagName: "DIV", ownerDocument: null, addEventListener: () => {} }) as never

const Last = ({ done }: { done: () => void }) => void useEffect(done)

/** React's queued work needs the window, and is done once a later render has had its effects. */
const awaitQueuedWork = Effect.callback<void>((resume) =>
  createRoot(container()).render(h(Last, { done: () => resume(Effect.yieldNow) }))
)

/** With what React asks of a window and a container while it renders no element. */
export const makeRoot = Effect.acquireRelease(
  Effect.sync(() => {
    Object.assign(globalThis, { window: { HTMLIFrameElement: Function } })
    return createRoot(container())
  }),
  (root) =>
    Effect.sync(() => root.unmount()).pipe(
      Effect.andThen(awaitQueuedWork),
      Effect.map(() => Reflect.deleteProperty(globalThis, "window"))
    )
)
