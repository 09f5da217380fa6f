// Reads and blanks Exif data, which is a TIFF structure: directories of tagged entries. A damaged one is read as far as it goes.

const tags = { orientation: 0x0112, gps: 0x8825 }

/** By type, the bytes of one value. */
const valueBytes = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8, 4]
const entryBytes = 12

export class Exif {
  readonly #view: DataView
  readonly #isLittleEndian: boolean

  /** The bytes begin with the TIFF header. */
  constructor(readonly bytes: Uint8Array) {
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    this.#isLittleEndian = bytes[0] === 0x49
  }

  #short(at: number): number {
    return at + 2 <= this.bytes.length ? this.#view.getUint16(at, this.#isLittleEndian) : 0
  }

  #long(at: number): number {
    return at + 4 <= this.bytes.length ? this.#view.getUint32(at, this.#isLittleEndian) : 0
  }

  #entriesOf(directory: number): number[] {
    return Array.from({ length: this.#short(directory) }, (_, index) => directory + 2 + index * entryBytes)
  }

  /** Finds an entry of the first directory. It must have one value, which a picture's bytes that look like a header by chance will not. */
  #find(tag: number): number | undefined {
    return this.#entriesOf(this.#long(4)).find((entry) => this.#short(entry) === tag && this.#long(entry + 4) === 1)
  }

  get orientation(): number | undefined {
    const entry = this.#find(tags.orientation)
    return entry && this.#short(entry + 8)
  }

  /** Empties the GPS directory in place, and reports whether it had entries. */
  blankLocation(): boolean {
    const pointer = this.#find(tags.gps)
    const directory = pointer && this.#long(pointer + 8)
    const entries = directory ? this.#entriesOf(directory) : []
    if (!directory || entries.length === 0) return false
    for (const entry of entries) {
      const length = (valueBytes[this.#short(entry + 2)] ?? 0) * this.#long(entry + 4)
      const start = this.#long(entry + 8)
      if (length > 4) this.bytes.fill(0, start, start + length)
    }
    this.bytes.fill(0, directory, directory + 2 + entries.length * entryBytes)
    return true
  }
}

/** Returns Exif data that has only an orientation. */
export const exifWith = (orientation: number): number[] => [
  ...[0x4d, 0x4d, 0, 42, 0, 0, 0, 8], // the header
  ...[0, 1], // the number of entries
  ...[0x01, 0x12, 0, 3, 0, 0, 0, 1, 0, orientation, 0, 0],
  ...[0, 0, 0, 0], // no further directory
]
