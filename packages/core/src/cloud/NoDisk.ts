/** The error of a node that is to keep its data in a folder, in a program that has no disk. */
import * as Schema from "effect/Schema"

/**
 * The option `data` is set, but no `Disk` service was provided.
 *
 * @category errors
 */
export class NoDisk extends Schema.TaggedError<NoDisk>()("NoDisk", { data: Schema.String }) {
  override get message() {
    return `nothing can be kept in ${this.data}, since this program has no disk; provide DistriNode.layer, or leave out data`
  }
}
