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
