import { Effect } from "effect"
import { createRoot } from "react-dom/client"

/** With what React asks of a window and a container while it renders no element. */
export const makeRoot = Effect.acquireRelease(
  Effect.sync(() => {
    Object.assign(globalThis, { window: { HTMLIFrameElement: Function } })
    return createRoot({
      nodeType: 1,
      tagName: "DIV",
      ownerDocument: null,
      addEventListener: () => {}
    } as never)
  }),
  (root) =>
    Effect.sync(() => root.unmount()).pipe(
      Effect.andThen(Effect.yieldNow),
      Effect.map(() => Reflect.deleteProperty(globalThis, "window"))
    )
)
