/** A broken promise. A shrunk story must break the same law. */
export class Failure extends Error {
  constructor(
    readonly law: string,
    message: string,
  ) {
    super(message)
  }
}

/** Throws if there are any findings against a law. */
export function refute(law: string, findings: string[]): void {
  if (findings.length > 0) throw new Failure(law, findings.join('\n'))
}

/** Thrown by a move that cannot be played now, before it has any effect. */
export class Impossible extends Error {}

export function need(condition: unknown, otherwise: string): asserts condition {
  if (!condition) throw new Impossible(otherwise)
}
