package com.example;

public record Order(String id, String customer, long cents, State state) {
    public enum State {
        OPEN,
        SHIPPED,
        CANCELED
    }

    Order with(State next) {
        return new Order(id, customer, cents, next);
    }
}
