/** The client: cuts a picture into tiles, and renders them on all threads of all nodes. */
import { Batch } from "distri"
import { Effect, Stream } from "effect"
import { type Picture, RenderTile, type Tile } from "./services.ts"

export const tileRows = 4

export const tilesOf = (picture: Picture): Array<Tile> =>
  Array.from({ length: Math.ceil(picture.height / tileRows) }, (_, index) => {
    const top = index * tileRows
    return { picture, top, rows: Math.min(tileRows, picture.height - top) }
  })

/** Returns the picture's RGB bytes. `onTile` gets the node of each finished tile. */
export const render = Effect.fnUntraced(function* (
  { height, width }: Picture,
  tiles: Batch.Payloads<typeof RenderTile>,
  onTile: (node: string) => void
) {
  const canvas = Buffer.alloc(width * height * 3)
  const tasks = Batch.stream(RenderTile, tiles, { timeout: "10 minutes" })
  yield* Stream.runForEach(tasks, ({ payload, result }) =>
    Effect.map(Effect.fromResult(result), ({ node, pixels }) => {
      canvas.set(pixels, payload.top * width * 3)
      onTile(node)
    })
  )
  return canvas
})
