// Docker's frames: a byte for the stream, three zeros, a big-endian length and the payload.
export const STDERR = 2;
export const ERROR = 3;
export const NOTICE = 4;
const HEADER_BYTES = 8;

/** Returns a function that takes the stream's bytes in pieces of any size. */
export function frameReader(onFrame: (stream: number, payload: Uint8Array) => void): (bytes: Uint8Array) => void {
  let rest = new Uint8Array(0);
  return (bytes) => {
    const all = new Uint8Array(rest.length + bytes.length);
    all.set(rest);
    all.set(bytes, rest.length);
    const view = new DataView(all.buffer);
    let at = 0;
    while (at + HEADER_BYTES <= all.length) {
      const end = at + HEADER_BYTES + view.getUint32(at + 4);
      if (end > all.length) break;
      onFrame(view.getUint8(at), all.subarray(at + HEADER_BYTES, end));
      at = end;
    }
    rest = all.subarray(at);
  };
}
