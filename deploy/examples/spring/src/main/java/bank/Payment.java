package bank;

/** The message's body. The reference is the business key, which every attempt repeats. */
public record Payment(String reference, long amount) {}
