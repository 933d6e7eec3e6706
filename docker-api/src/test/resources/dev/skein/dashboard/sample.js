// Stands for a script of the page.
