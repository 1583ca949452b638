/** A comment with its attachment, and the form for the next, which shows who else is here. */
import { useMutation, usePresence, useUpload } from "distri/react"
import * as Api from "../api.ts"
import { Form } from "./controls.tsx"

export const Comment = ({ _id, author, text, file }: Partial<typeof Api.Comment.Type>) => (
  <blockquote>
    <b>{author}</b>: {text}
    {file && <a href={`/api/files/${_id}`}>Open {file.size.toLocaleString()} bytes</a>}
    {file?.type.startsWith("video/") && <video src={`/api/files/${_id}`} controls />}
  </blockquote>
)

export const Reply = ({ ticketId }: { ticketId: string }) => {
  const [others, setState] = usePresence(Api.Viewers, ticketId, "looking")
  const { upload, progress } = useUpload(Api.SendFile)
  const { mutate } = useMutation(Api.AddComment, {
    optimistic: ({ text }, update) =>
      update(Api.Thread, (thread) => {
        if (thread.ticket._id !== ticketId) return thread
        return { ...thread, comments: [...thread.comments, { _id: "", author: "…", text }] }
      })
  })

  const reply = ({ text }: { text: string }) => mutate({ ticketId, text })
  const attach = async ({ file }: { file: File }) => {
    const stored = await upload({ ticketId, file })
    return mutate({ ticketId, text: file.name, file: stored })
  }
  const type = (text: string) => setState(text ? "typing" : "looking")

  return (
    <>
      <small>{others.map(({ user, state }) => `${user.name} is ${state}`).join(", ")}</small>
      <Form label="Reply" ask={["text"]} edit={type} run={reply} />
      <Form label="Attach" ask={["file"]} run={attach} />
      {progress !== undefined && <progress value={progress} />}
    </>
  )
}
