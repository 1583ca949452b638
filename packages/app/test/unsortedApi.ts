import { Service } from "@distri/core"

export class Remove extends Service.make("Remove") {}
export class Add extends Service.make("Add") {}
