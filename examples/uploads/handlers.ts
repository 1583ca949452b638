/** What the services do. None of them touches the bytes of a file. */
import { db } from "distri"
import { AddPicture, DeletePicture, GetPicture, NoPicture, SendFile } from "./api.ts"
import { Pictures } from "./model.ts"

/** A guard, which runs before the first byte. */
export const sendFile = SendFile.toLayer(function* ({ file }) {
  if (!file.type.startsWith("image/")) return yield* new NoPicture()
  return true
})

export const addPicture = AddPicture.toLayer(function* ({ file }) {
  const id = yield* db(Pictures).add({ file })
  return { id }
})

/** The route answers with the bytes of the file that this returns. */
export const getPicture = GetPicture.toLayer(function* ({ id }) {
  const picture = yield* db(Pictures).getOrFail(id)
  return picture.file
})

/** The file is deleted later, once no document has it. */
export const deletePicture = DeletePicture.toLayer(({ id }) => db(Pictures).delete(id))
