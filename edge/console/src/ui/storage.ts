// Small values that stay on this device. Storage may be forbidden or full; then nothing is remembered.

export function recall(name: string): string {
  try {
    return localStorage.getItem(`shortline.${name}`) ?? "";
  } catch {
    return "";
  }
}

/** An empty value removes the item. */
export function remember(name: string, value: string): void {
  try {
    if (value) localStorage.setItem(`shortline.${name}`, value);
    else localStorage.removeItem(`shortline.${name}`);
  } catch {
    // See above.
  }
}
