export * from "@distri/react"
