import { useMutation, useUpload } from "distri/react"
import { AddPicture, SendFile } from "../../uploads/api.ts"

export const NewPicture = () => {
  const { upload, progress, cancel, error } = useUpload(SendFile)
  const { mutate } = useMutation(AddPicture)
  const send = async (file: File) => mutate({ file: await upload({ file }) })
  if (progress !== undefined) return <progress value={progress} onClick={cancel} />
  return (
    <label>
      <input type="file" onChange={({ target }) => send(target.files![0]!).catch(() => {})} />
      {error?.message}
    </label>
  )
}
