/** The network conditions in one direction between two endpoints. */
export class Link {
  private cut = false
  private delay = 0
  private readonly waiting = new Set<() => void>()

  /** Bytes are held back but not lost, as with TCP retransmission. */
  get isCut(): boolean {
    return this.cut
  }

  get delayMs(): number {
    return this.delay
  }

  set(isCut: boolean, delayMs: number): void {
    this.cut = isCut
    this.delay = delayMs
    for (const changed of this.waiting) changed()
  }

  /** Calls `changed` after every change. Returns a function that unsubscribes. */
  onChange(changed: () => void): () => void {
    this.waiting.add(changed)
    return () => this.waiting.delete(changed)
  }
}
