/** The members of a problem (RFC 9457). A proxy's refusal has none of them. */
export interface ProblemBody {
    type?: string;
    title?: string;
    detail?: string;
    status?: number;
    errors?: {
        field: string;
        detail: string;
    }[];
}
/** A refusal by the service, or by a proxy in front of it. */
export declare class ShortlineProblem extends Error {
    name: string;
    /** The kind, such as "/problems/not-found". */
    type: string;
    /** The HTTP status. */
    status: number;
    /** The fields at fault. */
    errors: {
        field: string;
        detail: string;
    }[];
    /** The seconds that the server asks to wait; 0 if it does not say. */
    retryAfter: number;
    constructor(problem: ProblemBody | null | undefined, status: number, retryAfter?: number);
    /** Whether another attempt may work. */
    get passing(): boolean;
}
