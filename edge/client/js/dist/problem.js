/** A refusal by the service, or by a proxy in front of it. */
export class ShortlineProblem extends Error {
    name = "ShortlineProblem";
    /** The kind, such as "/problems/not-found". */
    type;
    /** The HTTP status. */
    status;
    /** The fields at fault. */
    errors;
    /** The seconds that the server asks to wait; 0 if it does not say. */
    retryAfter;
    constructor(problem, status, retryAfter = 0) {
        super(problem?.detail || problem?.title || `the service answered ${status}`);
        this.type = problem?.type ?? "about:blank";
        this.status = typeof problem?.status === "number" ? problem.status : status;
        this.errors = problem?.errors ?? [];
        this.retryAfter = retryAfter;
    }
    /** Whether another attempt may work. */
    get passing() {
        return this.status === 429 || this.status >= 500;
    }
}
