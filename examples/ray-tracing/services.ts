/** The service, shared by the nodes and the client. */
import { Service } from "distri"
import { Schema } from "effect"

export const Picture = Schema.Struct({ width: Schema.Int, height: Schema.Int, samples: Schema.Int })
export type Picture = typeof Picture.Type

/** A band of whole rows. */
export const Tile = Schema.Struct({ picture: Picture, top: Schema.Int, rows: Schema.Int })
export type Tile = typeof Tile.Type

export class RenderTile extends Service.make("RenderTile", {
  payload: Tile,
  success: Schema.Struct({ node: Schema.String, pixels: Schema.Uint8Array }),
  repeat: "pure" // no side effects, so the tile of a lost node runs on another
}) {}
